package server_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/server"
	"logbook/engine/wire"
)

// To connect as a broker, a process must have the peer token or answer at that broker's configured address. The client
// token is not enough.
func TestClientCannotImpersonateBroker(t *testing.T) {
	const clients, brokers = "the clients' own token", "the brokers' own token"
	for name, c := range map[string]struct {
		mod   func(*server.Config)
		hello wire.Hello
		want  string
	}{
		"no tokens":          {nil, wire.Hello{Broker: 2}, "did not open this connection"},
		"invented nonce":     {nil, wire.Hello{Broker: 2, Nonce: "AAAAAAAAAAAAAAAAAAAAAAAAAA"}, "did not open this connection"},
		"the clients' token": {func(c *server.Config) { c.Token = clients }, wire.Hello{Broker: 2, Token: clients}, "did not open this connection"},
		"client token as peer token": {
			func(c *server.Config) { c.Token, c.PeerToken = clients, brokers }, wire.Hello{Broker: 2, Token: clients}, "invalid peer token",
		},
		"itself": {nil, wire.Hello{Broker: 1}, "not one of"},
	} {
		runVirtual(t, name, func(t *testing.T) {
			token := ""
			w := newVirtualNetwork(t, 3, func(cfg *server.Config) {
				if c.mod != nil {
					c.mod(cfg)
				}
				token = cfg.Token
			})
			cl, err := client.New(client.Options{Brokers: w.Addresses(), Token: token, Dial: w.Dial})
			require.NoError(t, err)
			defer cl.Close()
			_, err = cl.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1, Replication: 3})
			require.NoError(t, err)
			_, err = cl.Produce(t.Context(), "t", 0, "all", value("the brokers have found one another"))
			require.NoError(t, err)
			_, err = wire.Dialer{Hello: c.hello, Dial: w.Dial}.Connect(t.Context(), w.Address(1))
			var we *wire.Error
			require.ErrorAs(t, err, &we)
			assert.Equal(t, wire.Unauthorized, we.Code)
			assert.Contains(t, we.Message, c.want)
		})
	}
}

// When a peer asks a broker to confirm a connection attempt, the broker denies any attempt that it did not make.
func TestDialBackRejectsUnknownNonce(t *testing.T) { synctest.Test(t, testDialBackRejectsUnknownNonce) }

func testDialBackRejectsUnknownNonce(t *testing.T) {
	w := newVirtualNetwork(t, 2, nil)
	conn, err := wire.Dialer{Dial: w.Dial}.Connect(t.Context(), w.Address(2))
	require.NoError(t, err)
	defer conn.Close()
	for _, q := range []wire.Vouch{{Broker: 1}, {Broker: 1, Nonce: "x"}, {Broker: 9, Nonce: "x"}, {Broker: 2}} {
		var r wire.VouchReply
		require.NoError(t, conn.Call(context.WithoutCancel(t.Context()), "vouch", q, &r))
		assert.False(t, r.Mine, "%+v", q)
	}
}

// Other brokers and one local admin client can connect even at the connection limit.
func TestPeersBypassConnectionLimit(t *testing.T) { synctest.Test(t, testPeersBypassConnectionLimit) }

func testPeersBypassConnectionLimit(t *testing.T) {
	w := newVirtualNetwork(t, 2, func(c *server.Config) { c.MaxConnections, c.MinInSync = 4, 2 })
	cl, err := client.New(client.Options{Brokers: w.Addresses(), Dial: w.Dial})
	require.NoError(t, err)
	defer cl.Close()
	_, err = cl.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1, Replication: 2})
	require.NoError(t, err)
	busy := func(id wire.BrokerID) {
		c, err := wire.Dialer{Dial: w.Dial}.Connect(t.Context(), w.Address(id))
		if err == nil {
			t.Cleanup(func() { c.Close() })
			go func() { _ = c.Call(t.Context(), "fetch", wire.Fetch{Topic: "t", WaitMS: 60_000}, nil) }()
		}
	}
	w.stop(2)
	for range 12 {
		busy(1)
	}
	w.start(2) // broker 2 must be able to connect to broker 1, which is at its connection limit
	w.eventually("the write is replicated", func() bool {
		_, err := cl.Produce(t.Context(), "t", 0, "all", value("both have it"))
		return err == nil
	})
}
