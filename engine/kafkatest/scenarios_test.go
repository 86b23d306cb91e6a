package kafkatest_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

// checkInvoices runs a program with its bug and without, and compares the invoices that it writes.
func checkInvoices(t *testing.T, wrong []string, run func(c *kafkatest.Cluster, bug bool)) {
	t.Parallel()
	for bug, want := range map[bool][]string{true: wrong, false: {"a"}} {
		c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"orders": 1, "invoices": 1}})
		c.Produce("orders", "a", "b")
		run(c, bug)
		require.Zero(t, c.PendingFaults())
		require.Equal(t, want, c.Values("invoices"))
	}
}

func options(c *kafkatest.Cluster, more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(c.Addrs()...), kgo.DefaultProduceTopic("invoices"), kgo.MetadataMinAge(20*time.Millisecond))
}

func TestProducerWithoutIdempotence(t *testing.T) {
	checkInvoices(t, []string{"a", "a"}, func(c *kafkatest.Cluster, bug bool) {
		opts := options(c)
		if bug {
			opts = append(opts, kgo.DisableIdempotentWrite())
		}
		producer, err := kgo.NewClient(opts...)
		require.NoError(t, err)
		defer producer.Close()
		c.DropResponses(kafkatest.Requests{Type: "Produce"})
		require.NoError(t, producer.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr())
	})
}

func TestCommitBeforeProcessing(t *testing.T) {
	checkInvoices(t, []string{"b"}, func(c *kafkatest.Cluster, bug bool) {
		billOne := func() error {
			worker, err := kgo.NewClient(options(c, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())...)
			require.NoError(t, err)
			defer worker.Close()
			order := worker.PollRecords(t.Context(), 1).Records()[0]
			if bug {
				require.NoError(t, worker.CommitRecords(t.Context(), order))
			}
			if err := worker.ProduceSync(t.Context(), kgo.SliceRecord(order.Value)).FirstErr(); err != nil {
				return err
			}
			return worker.CommitRecords(t.Context(), order)
		}
		c.FailRequests(kafkatest.Requests{Type: "Produce"}, "INVALID_RECORD")
		require.Error(t, billOne())
		require.NoError(t, billOne()) // the restart
	})
}

func TestZombieConsumer(t *testing.T) {
	checkInvoices(t, []string{"a", "a"}, func(c *kafkatest.Cluster, bug bool) {
		billOne := func(id string, pause func()) {
			worker, err := kgo.NewGroupTransactSession(options(c,
				kgo.ClientID(id), kgo.TransactionalID(id), kgo.ConsumerGroup("billing"),
				kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
			require.NoError(t, err)
			defer worker.Close()
			order := worker.PollRecords(t.Context(), 1).Records()[0]
			require.NoError(t, worker.Begin())
			pause()
			require.NoError(t, worker.ProduceSync(t.Context(), kgo.SliceRecord(order.Value)).FirstErr())
			if bug { // the offset is not part of the transaction, so the group cannot fence it
				err = worker.Client().EndTransaction(t.Context(), kgo.TryCommit)
				_ = worker.Client().CommitRecords(t.Context(), order) // fails, but the output is already committed
			} else {
				_, err = worker.End(t.Context(), kgo.TryCommit) // aborts if the member was evicted
			}
			require.NoError(t, err)
		}
		billOne("zombie", func() {
			c.DelayRequests(kafkatest.Requests{Type: "Heartbeat", ClientID: "zombie", Count: -1}, time.Hour)
			c.Evict("billing")
			billOne("successor", func() {})
			c.Heal()
		})
	})
}
