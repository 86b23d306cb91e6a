package server_test

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/wire"
)

// connToOldPeer renames the field "rewind", so that the receiver ignores it, as release 1.5.19 does.
type connToOldPeer struct{ net.Conn }

func (c connToOldPeer) Write(p []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(p, []byte(`"rewind"`), []byte(`"ignore"`)))
}

func TestOldPeerIsRefusedUntilItIsUpgraded(t *testing.T) {
	eachController(t, func(t *testing.T, setController func(*server.Config)) {
		const refusal = "the peer runs a release before 1.6.0"
		var secondIsOld atomic.Bool
		log := &servertest.Log{}
		w := newVirtualNetwork(t, 2, func(c *server.Config) {
			setController(c)
			c.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelError}))
			id, dial := c.ID, c.Dial
			c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := dial(ctx, network, address)
				if err == nil && id == 1 && secondIsOld.Load() {
					conn = connToOldPeer{conn}
				}
				return conn, err
			}
		})
		restartSecond := func(old bool) {
			w.stop(2)
			secondIsOld.Store(old)
			w.start(2)
			synctest.Sleep(30 * time.Second)
		}
		assertCutOff := func(want bool) {
			t.Helper()
			assert.Equal(t, want, w.Server(1).Service().CutOff(), "broker 1")
			assert.Equal(t, want, w.Server(2).Service().CutOff(), "broker 2")
		}

		restartSecond(false)
		assert.Zero(t, log.Count(refusal))
		assertCutOff(false)

		restartSecond(true)
		refusals := log.Count(refusal)
		assert.Positive(t, refusals)
		assertCutOff(true)

		restartSecond(false)
		assert.Equal(t, refusals, log.Count(refusal))
		assertCutOff(false)
		_, err := w.client().CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1, Replication: 2})
		require.NoError(t, err)
	})
}
