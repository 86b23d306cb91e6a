package main

import (
	"context"
	_ "embed"

	"logbook/internal/licences"
)

// swaggerUI is Swagger UI's licence, which the Go module that embeds Swagger UI does not include.
//
//go:embed swagger-ui.txt
var swaggerUI []byte

// collectLicences returns the licences of Go and of all modules linked into the binary.
func collectLicences(ctx context.Context, env []string) ([]byte, error) {
	linked, err := licences.Collect(ctx, env, program)
	if err != nil {
		return nil, err
	}

	const preface = "Logbook's licence is in the file LICENSE. " +
		"The binary also includes the following software, under these licences.\n"
	return []byte(preface + linked + licences.Section("Swagger UI 5.29.0", swaggerUI)), nil
}
