package freeport_test

import (
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/freeport"
)

func TestReservedPortsAreDistinctAndUsable(t *testing.T) {
	var ports freeport.Pool
	defer ports.Release()
	seen := map[int]bool{}
	for range 300 {
		port, err := ports.Reserve()
		require.NoError(t, err)
		require.False(t, seen[port], "port %d was picked twice", port)
		seen[port] = true
		for range 2 { // as when a broker restarts
			ln, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
			require.NoError(t, err)
			require.NoError(t, ln.Close())
		}
	}
}
