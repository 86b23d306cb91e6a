package pipenet_test

import (
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/pipenet"
)

func TestListenAndDial(t *testing.T) {
	var n pipenet.Network
	ln, err := n.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	address := ln.Addr().String()
	_, err = n.Listen("tcp", address)
	assert.ErrorIs(t, err, syscall.EADDRINUSE)

	client, err := n.Dial(t.Context(), "tcp", address)
	require.NoError(t, err)
	_, err = io.WriteString(client, "sent before Accept")
	require.NoError(t, err)
	require.NoError(t, client.Close())
	server, err := ln.Accept()
	require.NoError(t, err)
	assert.Equal(t, client.LocalAddr(), server.RemoteAddr())
	got, err := io.ReadAll(server)
	require.NoError(t, err)
	assert.Equal(t, "sent before Accept", string(got))
	_, err = server.Write(got)
	assert.ErrorIs(t, err, syscall.EPIPE)
	_, err = client.Read(got)
	assert.ErrorIs(t, err, net.ErrClosed)

	unaccepted, err := n.Dial(t.Context(), "tcp", address)
	require.NoError(t, err)
	require.NoError(t, ln.Close())
	_, err = unaccepted.Read(got)
	assert.ErrorIs(t, err, io.EOF)
	_, err = ln.Accept()
	assert.ErrorIs(t, err, net.ErrClosed)
	_, err = n.Dial(t.Context(), "tcp", address)
	assert.ErrorIs(t, err, syscall.ECONNREFUSED)

	_, err = n.Listen("tcp", address)
	require.NoError(t, err)
	assert.ErrorIs(t, ln.Close(), net.ErrClosed)
	_, err = n.Dial(t.Context(), "tcp", address)
	assert.NoError(t, err, "closing the old listener again must not close the new one")
}

func TestDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n pipenet.Network
		ln, err := n.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		c, err := n.Dial(t.Context(), "tcp", ln.Addr().String())
		require.NoError(t, err)
		began := time.Now()
		require.NoError(t, c.SetDeadline(began.Add(time.Minute)))
		time.AfterFunc(time.Second, func() { assert.NoError(t, c.SetReadDeadline(began.Add(time.Hour))) })
		_, err = c.Read(make([]byte, 1))
		assert.ErrorIs(t, err, os.ErrDeadlineExceeded)
		assert.Equal(t, time.Hour, time.Since(began), "a new deadline applies to a Read in progress")
		_, err = c.Write([]byte("x"))
		assert.ErrorIs(t, err, os.ErrDeadlineExceeded)
	})
}
