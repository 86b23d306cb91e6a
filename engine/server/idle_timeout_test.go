package server_test

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/pipenet"
	"logbook/engine/server"
	"logbook/engine/vfs"
	"logbook/engine/wire"
)

const (
	idleTimeout     = 3 * time.Second
	transferTimeout = time.Second
)

// startInMemory starts a broker that can run in a synctest bubble, and returns a function that connects to it.
func startInMemory(t *testing.T) (connect func() net.Conn) {
	b, err := server.Open(server.Config{
		ID: 1, Data: "data", Log: commitlog.Options{FS: vfs.NewMem()}, IdleTimeout: idleTimeout, TransferTimeout: transferTimeout,
	})
	require.NoError(t, err)
	ln, served := pipenet.Listen(), make(chan error)
	go func() { served <- b.Serve(t.Context(), ln) }()
	t.Cleanup(func() { assert.NoError(t, <-served) })
	return func() net.Conn {
		c, err := ln.Dial()
		require.NoError(t, err)
		return c
	}
}

func requireResponse(t *testing.T, c net.Conn, kind string, request any) {
	t.Helper()
	require.NoError(t, wire.Write(c, 1, kind, request))
	e, err := wire.Read(c, 10_000)
	require.NoError(t, err)
	require.Equal(t, kind, e.Type, string(e.Payload))
}

func requireClosedAfter(t *testing.T, c net.Conn, want time.Duration) {
	t.Helper()
	start := time.Now()
	_, err := c.Read(make([]byte, 1))
	require.ErrorIs(t, err, io.EOF)
	require.Equal(t, want, time.Since(start))
}

func TestIdleTimeoutStartsAfterLastResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startInMemory(t)()
		requireResponse(t, c, "create_topic", wire.CreateTopic{Name: "t", Partitions: 1})
		time.Sleep(time.Second) // wait for the partition's leader election
		start := time.Now()
		requireResponse(t, c, "fetch", wire.Fetch{Topic: "t", WaitMS: 7000})
		require.Greater(t, time.Since(start), 2*idleTimeout)
		requireClosedAfter(t, c, idleTimeout)
	})
}

func TestStalledConnectionIsClosed(t *testing.T) {
	for name, test := range map[string]struct {
		send string
		want time.Duration
	}{
		"no bytes":       {"", idleTimeout},
		"partial length": {"\x00\x00", idleTimeout},
		"partial frame":  {"\x00\x00\x01\x00{\"v\":1", transferTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				connect := startInMemory(t)
				c := connect()
				_, err := io.WriteString(c, test.send)
				require.NoError(t, err)
				requireResponse(t, connect(), "metadata", wire.Metadata{})
				requireClosedAfter(t, c, test.want)
				requireResponse(t, connect(), "metadata", wire.Metadata{})
			})
		})
	}
}
