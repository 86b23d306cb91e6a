package pausable_test

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/pausable"
	"logbook/engine/internal/testkit/pipenet"
)

func TestListener(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := &pipenet.Network{}
		ln, err := network.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)

		var listenErr error
		l := pausable.New(ln, func(address string) (net.Listener, error) {
			if listenErr != nil {
				return nil, listenErr
			}
			return network.Listen("tcp", address)
		})
		dial := func() error {
			conn, err := network.Dial(t.Context(), "tcp", l.Addr().String())
			if err == nil {
				conn.Close()
			}
			return err
		}
		accepted := make(chan error, 1)
		accept := func() {
			_, err := l.Accept()
			accepted <- err
		}

		go accept()
		synctest.Wait()
		l.Pause()
		synctest.Wait()
		require.ErrorIs(t, dial(), syscall.ECONNREFUSED)
		assert.Empty(t, accepted, "Accept waits during a pause")

		listenErr = errors.New("the port is in use")
		require.ErrorIs(t, l.Resume(), listenErr)
		require.ErrorIs(t, dial(), syscall.ECONNREFUSED)

		listenErr = nil
		require.NoError(t, l.Resume())
		require.NoError(t, dial())
		require.NoError(t, <-accepted)

		go accept()
		l.Pause()
		require.NoError(t, l.Close())
		require.ErrorIs(t, <-accepted, net.ErrClosed)
		require.NoError(t, l.Resume())
		assert.ErrorIs(t, dial(), syscall.ECONNREFUSED, "a closed listener does not resume")
	})
}
