package fakeproc

import (
	"context"
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type recorder struct{ events []string }

func (r *recorder) Terminated()                 { r.events = append(r.events, "SIGTERM") }
func (r *recorder) Killed(reason string)        { r.events = append(r.events, reason) }
func (r *recorder) Wrap(conn net.Conn) net.Conn { return conn }

func TestSigtermKeepsConnectionsAndAKillClosesThem(t *testing.T) {
	var broker net.Conn
	p := New(func(context.Context, string, string) (client net.Conn, _ error) {
		client, broker = net.Pipe()
		return client, nil
	})
	var r recorder
	FromContext(p.Context()).Observe(&r)

	p.Terminate()
	p.Terminate()
	require.Error(t, p.Context().Err())
	require.False(t, p.Gone())
	_, err := p.Connect(t.Context(), "tcp", "broker")
	require.NoError(t, err)

	p.Kill("out of memory")
	p.Kill("again")
	_, err = broker.Read(make([]byte, 1))
	assert.ErrorIs(t, err, io.EOF)
	_, err = p.Connect(t.Context(), "tcp", "broker")
	assert.ErrorIs(t, err, net.ErrClosed)
	assert.False(t, p.Exit())
	assert.Equal(t, []string{"SIGTERM", "out of memory"}, r.events)
}
