package main

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/freeport"
)

// reserveTestPort returns a port that the test holds until it ends, and on which it can start a server.
func reserveTestPort(t *testing.T) string {
	t.Helper()
	var ports freeport.Pool
	port, err := ports.Reserve()
	require.NoError(t, err)
	t.Cleanup(ports.Release)
	return strconv.Itoa(port)
}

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
