package stream_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/record"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
)

// On every transport, lag includes the records behind an open transaction, and the oldest transaction is named.
func TestLagBehindAnOpenTransaction(t *testing.T) {
	transports := map[string]func(*testing.T) *stream.Client{"directory": openDirectory, "brokers": openBrokers, "Kafka protocol": openListener}
	if apacheKafka != "" {
		transports["Apache Kafka"] = openKafka
	}
	for name, open := range transports {
		t.Run(name, func(t *testing.T) {
			c, ctx := open(t), t.Context()
			h, err := c.CreateTopic(ctx, "orders", 3, nil)
			require.NoError(t, err)
			write := func(n int) {
				for id := range 3 {
					_, err := h.AppendTo(ctx, id, make([]record.Record, n)...)
					require.NoError(t, err)
				}
			}
			committed, uncommitted, free := stream.Partition{Topic: "orders"}, stream.Partition{Topic: "orders", ID: 1}, stream.Partition{Topic: "orders", ID: 2}
			write(2)
			before := time.Now().Truncate(time.Millisecond)
			// The younger producer initializes first, so that the order of the producer IDs does not give the answer.
			younger, older := txntest.Start(t, c.Transport(), "younger", time.Minute), txntest.Start(t, c.Transport(), "older", time.Minute)
			older.Append(committed, record.Record{})
			younger.Append(committed, record.Record{})
			younger.Append(uncommitted, record.Record{})
			write(5)

			require.NoError(t, c.SetOffsets(ctx, "ledger", map[stream.Partition]int64{committed: 2, free: 2}))
			g, err := browse.DescribeGroup(ctx, c.Transport(), "ledger")
			require.NoError(t, err)
			assert.Equal(t, []stream.GroupOffset{
				{Partition: committed, Offset: 2, HighWatermark: 9, Lag: 7},
				{Partition: uncommitted, Offset: -1, HighWatermark: 8, Lag: 8},
				{Partition: free, Offset: 2, HighWatermark: 7, Lag: 5},
			}, g.Offsets)
			blocked := browse.Blocked(ctx, c.Transport(), g.Offsets)
			require.Len(t, blocked, 2)
			for i, by := range []*txntest.Producer{older, younger} {
				require.NotNil(t, blocked[i].Transaction)
				assert.Equal(t, by.ID.ID, blocked[i].Transaction.ProducerID)
				assert.Equal(t, by.ID.Transactional, blocked[i].Transaction.TransactionalID)
				assert.WithinRange(t, blocked[i].Transaction.Started, before, time.Now())
			}
			assert.Equal(t, `orders/0 has an open transaction (transactional ID "older", open for 1m30s), so offsets 2 to 8 cannot be read yet`,
				blocked[0].Explain(blocked[0].Transaction.Started.Add(90*time.Second)))

			// A read_uncommitted consumer commits beyond the last stable offset, and is not held back.
			require.NoError(t, c.SetOffsets(ctx, "ledger", map[stream.Partition]int64{committed: 6, uncommitted: 6}))
			g, err = browse.DescribeGroup(ctx, c.Transport(), "ledger")
			require.NoError(t, err)
			assert.Empty(t, browse.Blocked(ctx, c.Transport(), g.Offsets))
			older.End(false)
			younger.End(false)
			require.NoError(t, c.DeleteTopic(ctx, "orders")) // other tests use the same Apache Kafka
		})
	}
}

// The partition's leader names a transaction whichever broker coordinates it.
func TestOpenTransactionIsNamedAcrossBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, err := servertest.StartInMemory(t.TempDir(), 3, nil)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, n.Close()) })
		c, err := client.Dial(client.Options{Brokers: n.Addresses(), Dial: n.Dial})
		require.NoError(t, err)
		defer c.Close()
		const partitions = 6
		_, err = c.CreateTopic(t.Context(), "orders", partitions, nil)
		require.NoError(t, err)
		p := txntest.Start(t, c.Transport(), "billing", time.Minute)
		for id := range partitions {
			p.Append(stream.Partition{Topic: "orders", ID: id}, record.Record{})
		}
		for id := range partitions {
			end, err := browse.FindEnd(t.Context(), c.Transport(), stream.Partition{Topic: "orders", ID: id})
			require.NoError(t, err)
			assert.Contains(t, end.Explain(time.Now()), fmt.Sprintf(`orders/%d has an open transaction (transactional ID "billing", open for`, id))
		}
	})
}
