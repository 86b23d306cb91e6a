package freeport_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/freeport"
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

func TestReservedPortIsUsableWhileProcessesStart(t *testing.T) {
	var starting sync.WaitGroup
	t.Cleanup(starting.Wait)
	starting.Go(func() {
		for t.Context().Err() == nil {
			_ = exec.CommandContext(t.Context(), os.Args[0], "-test.list=^$").Run() // fails when the test ends
		}
	})
	var ports freeport.Pool
	for range 1000 {
		port, err := ports.Reserve()
		require.NoError(t, err)
		ln, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		require.NoError(t, err)
		require.NoError(t, ln.Close())
		ports.Release()
	}
}
