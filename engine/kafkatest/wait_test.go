package kafkatest_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	native "logbook/engine/client"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func TestWaitForGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Topics: map[string]int{"t": 2}})
		ctx, first := t.Context(), stream.Partition{Topic: "t"}
		log, err := native.Dial(native.Options{Brokers: []string{c.Server(1).Address(), c.Server(2).Address(), c.Server(3).Address()}, Dial: c.Dial})
		require.NoError(t, err)
		defer log.Close()
		write := func(n int) {
			_, err := log.Transport().Produce(ctx, first, stream.AcksFailFast, make([]record.Record, n))
			require.NoError(t, err)
		}
		commit := func(offset int64) {
			require.NoError(t, log.SetOffsets(ctx, "g", map[stream.Partition]int64{first: offset}))
		}
		lags := func(want string, topics ...string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
			defer cancel()
			err := c.WaitForGroupContext(ctx, "g", topics...)
			assert.ErrorIs(t, err, context.DeadlineExceeded)
			assert.ErrorContains(t, err, want)
		}
		c.WaitForGroup("g", "t") // empty partitions
		lags("no assigned partitions and no committed offsets")
		lags("topic typo does not exist", "t", "typo")
		write(5)
		lags("t/0: no committed offset, end 5, lag 5", "t")
		commit(2)
		lags("t/0: committed offset 2, end 5, lag 3")
		_, err = log.DeleteRecords(ctx, "t", 0, 5)
		require.NoError(t, err)
		c.WaitForGroup("g")

		write(1)
		leader := c.Leader("t", 0)
		c.Crash(leader)
		done := make(chan error, 1)
		go func() { done <- c.WaitForGroupContext(ctx, "g", "t") }()
		time.Sleep(3 * time.Second)
		require.Empty(t, done, "a failover does not hide the lag")
		write(1) // not waited for
		commit(6)
		require.NoError(t, <-done)
		c.Restart(leader)

		require.NoError(t, log.DeleteTopic(ctx, "t"))
		c.CreateTopic("t", 1, nil)
		write(6)
		lags("t/0: no committed offset, end 6, lag 6", "t")
	})
}

func TestWaitForGroupWithTransactions(t *testing.T) {
	c := startTwoTopics(t)
	p := client(t, c, kgo.TransactionalID("p"), kgo.DefaultProduceTopic("a"))
	write := func(value string) {
		require.NoError(t, p.BeginTransaction())
		require.NoError(t, p.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr())
	}
	write("committed")
	require.NoError(t, p.EndTransaction(t.Context(), kgo.TryCommit))
	write("aborted")
	k := client(t, c, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("a", "b"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.DisableAutoCommit(),
		kgo.FetchMaxWait(50*time.Millisecond))
	readAll(t, k, 1)
	require.NoError(t, k.CommitUncommittedOffsets(t.Context()))
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	require.Error(t, c.WaitForGroupContext(ctx, "g"), "the transaction is open")
	require.NoError(t, p.EndTransaction(t.Context(), kgo.TryAbort))
	c.WaitForGroup("g")
}
