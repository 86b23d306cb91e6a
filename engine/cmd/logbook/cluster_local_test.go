package main

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestForwardWarnings(t *testing.T) {
	const log = `{"level":"INFO","msg":"serving"}
{"level":"WARN","msg":"broker fenced","peer":2}
{"level":"ERROR","msg":"close failed","partition":"t/0","error":"disk full"}
`
	const failure = "broker 1: close failed partition=t/0: disk full\n"
	ctx, shutDown := context.WithCancel(t.Context())
	defer shutDown()
	for _, want := range []string{"broker 1: broker fenced peer=2\n" + failure, failure} {
		var out strings.Builder
		(&localCluster{out: &out}).forwardWarnings(ctx, 1, strings.NewReader(log))
		assert.Equal(t, want, out.String())
		shutDown()
	}
}
