package service_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/service"
)

// fill writes n records to flights.
func (b *brokers) fill(leader service.BrokerID, n int) {
	for i := range n {
		b.write(leader, flights, fmt.Sprint(i))
	}
}

// moveFlights reassigns flights, and waits until the move has finished.
func (b *brokers) moveFlights(to ...service.BrokerID) {
	b.t.Helper()
	require.NoError(b.t, b.awaitErr("a move", func(done func(error)) { b.all[1].Reassign(flights, to, done) }))
	b.runUntil("the move has finished", func() bool {
		a, _ := b.all[1].Image().Assignment(flights)
		return a.Target == nil && slices.Equal(a.Replicas, to)
	})
}

// damageRecord changes one byte of the record with the given value.
func (b *brokers) damageRecord(id service.BrokerID, value string) {
	for _, name := range b.disks[id].Files(partitionDir) {
		if !strings.HasSuffix(name, ".log") {
			continue
		}
		f, err := b.disks[id].Open(name)
		require.NoError(b.t, err)
		defer f.Close()

		data := make([]byte, 4<<10)
		n, _ := f.ReadAt(data, 0)
		if at := strings.Index(string(data[:n]), value); at >= 0 {
			_, err = f.WriteAt([]byte("!"), int64(at))
			require.NoError(b.t, err)
			require.NoError(b.t, f.Sync())
			return
		}
	}
	require.Fail(b.t, "no segment has the record", value)
}

func TestShrinkKeepsNoCorruptReplica(t *testing.T) {
	for _, keep := range [][]service.BrokerID{{1}, {2}, {3}, {1, 2}, {3, 2}} {
		for _, record := range []int{0, 280, 299} { // it takes two requests to read 300 batches
			t.Run(fmt.Sprint(keep, record), func(t *testing.T) {
				t.Parallel()
				b := startRepairScenario(t, 3, 1, nil)
				for len(b.written) < 300 {
					b.writeNext()
				}
				b.advance(time.Second)

				b.damageRecord(keep[len(keep)-1], b.written[record])
				b.moveFlights(keep...)
				b.requireReplicasHold(b.written)
			})
		}
	}
}

func TestMoveThatCopiesVerifiesNothing(t *testing.T) {
	requests := 0
	b := startWithFailover(t, func(c *service.Config) {
		c.Controller = "quorum"
		send := c.Send
		c.Send = func(to service.BrokerID, m service.PeerMessage) error {
			envelope, _ := m.(service.ControllerMessage)
			if _, ok := envelope.Message.(controller.AskDigests); ok {
				requests++
			}
			return send(to, m)
		}
	})
	b.createTopic("flights", 1, 2)
	b.fill(b.leader(1, flights), 3)

	for _, to := range [][]service.BrokerID{{1, 2}, {2, 3}, {3, 2}, {3, 2, 1}} {
		b.moveFlights(to...)
	}
	assert.Zero(t, requests)

	b.moveFlights(1, 2)
	assert.Positive(t, requests)
}
