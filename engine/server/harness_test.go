package server_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/wire"
)

// network is an in-process cluster of brokers whose helper methods fail the test on an error.
type network struct {
	t *testing.T
	*servertest.Network
}

// newNetwork starts brokers on sockets. A test of several brokers uses newVirtualNetwork.
func newNetwork(t *testing.T, n int, mod func(*server.Config)) *network {
	w, err := servertest.Start(t.TempDir(), n, mod)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, w.Close()) })
	return &network{t, w}
}

// newVirtualNetwork starts brokers on an in-memory network, for a test that runs under testing/synctest.
func newVirtualNetwork(t *testing.T, n int, mod func(*server.Config)) *network {
	w, err := servertest.StartInMemory(t.TempDir(), n, mod)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, w.Close()) })
	return &network{t, w}
}

// runVirtual runs a subtest under testing/synctest.
func runVirtual(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func (w *network) start(id wire.BrokerID) { require.NoError(w.t, w.Restart(id)) }

func (w *network) stop(id wire.BrokerID) { require.NoError(w.t, w.Stop(id)) }

func (w *network) client(ids ...wire.BrokerID) *client.Client {
	var addresses []string
	for _, id := range ids {
		addresses = append(addresses, w.Address(id))
	}
	if len(ids) == 0 {
		addresses = w.Addresses()
	}
	c, err := client.New(client.Options{Brokers: addresses, Dial: w.Dial})
	require.NoError(w.t, err)
	w.t.Cleanup(func() { c.Close() })
	return c
}

// eventually polls until condition is true.
func (w *network) eventually(what string, condition func() bool) {
	w.t.Helper()
	require.Eventually(w.t, condition, 30*time.Second, 5*time.Millisecond, what)
}

func value(v string) wire.Record { return wire.Record{Value: []byte(v)} }

func (w *network) values(c *client.Client, topic string, partition int) []string {
	w.t.Helper()
	var out []string
	for offset := int64(0); ; {
		r, err := c.Fetch(w.t.Context(), topic, partition, offset, 0, 0)
		require.NoError(w.t, err)
		if len(r.Records) == 0 {
			return out
		}
		for _, rec := range r.Records {
			out = append(out, string(rec.Value))
		}
		offset = r.NextOffset
	}
}

func eachController(t *testing.T, test func(t *testing.T, mod func(*server.Config))) {
	for _, name := range []string{"first-alive", "manual", "quorum"} {
		runVirtual(t, name, func(t *testing.T) { test(t, func(c *server.Config) { c.Controller = name }) })
	}
}
