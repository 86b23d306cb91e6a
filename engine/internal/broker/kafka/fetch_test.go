package kafka_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// scriptedLog creates the topic "t", and returns a function that runs steps on its partition. A
// step is begin, commit, abort, roll, or a batch with a letter for each key. Under the policy
// "compact", roll also compacts. It needs virtual time.
func (b *broker) scriptedLog(policy string, opts ...kgo.Opt) (run func(steps string)) {
	t, ctx := b.t, b.t.Context()
	c := b.client(append(opts, kgo.DefaultProduceTopic("t"), kgo.ManualFlushing())...)
	settings := map[string]*string{"cleanup.policy": &policy, "segment.ms": new("60000")}
	_, err := kadm.NewClient(c).CreateTopic(ctx, 1, 1, settings, "t")
	require.NoError(t, err)
	findCoordinator(t, ctx, c, "s")

	return func(steps string) {
		for step := range strings.FieldsSeq(steps) {
			switch step {
			case "begin":
				require.NoError(t, c.BeginTransaction())
			case "commit", "abort":
				require.NoError(t, c.EndTransaction(ctx, step == "commit"))
			case "roll":
				time.Sleep(61 * time.Second)
				require.NoError(t, b.svc.Maintain())
			default:
				for key := range strings.SplitSeq(step, "") {
					r := kgo.KeyStringRecord(key, strings.Repeat(key, 100))
					c.Produce(ctx, r, func(_ *kgo.Record, err error) { assert.NoError(t, err) })
				}
				require.NoError(t, c.Flush(ctx))
			}
			synctest.Wait()
		}
	}
}

// pollKeys returns the keys that a client gets in a minute of virtual time.
func pollKeys(t *testing.T, c *kgo.Client) (keys string) {
	ctx := testContext(t)
	for {
		f := c.PollFetches(ctx)
		f.EachRecord(func(r *kgo.Record) { keys += string(r.Key) })
		if err := f.Err(); err != nil {
			require.ErrorIs(t, err, context.DeadlineExceeded)
			return keys
		}
	}
}

// A fetch that waits for more bytes joins several reads, and an aborted transaction can span them.
func TestWaitingFetchKeepsCommittedRecords(t *testing.T) {
	for _, steps := range []string{
		"begin x roll y abort begin ab commit",
		"begin a commit begin x roll abort begin b commit",
		"begin x roll y roll z abort begin a commit begin x roll abort begin b commit",
	} {
		t.Run(steps, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := startInMemory(t, nil)
				run := b.scriptedLog("delete",
					kgo.TransactionalID("p"), kgo.TransactionTimeout(10*time.Minute))
				run(steps)

				c := b.client(kgo.ConsumeTopics("t"), kgo.FetchMinBytes(10_000),
					kgo.FetchIsolationLevel(kgo.ReadCommitted()))
				assert.Equal(t, "ab", pollKeys(t, c))
			})
		})
	}
}

// A fetch can take no more from a partition at its limit, but must still end when it leaves.
func TestWaitingFetchEndsWhenAFullPartitionLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startInMemory(t, nil)
		b.scriptedLog("delete")("a b")
		admin := kadm.NewClient(b.client())
		time.AfterFunc(time.Second, func() {
			_, err := admin.DeleteTopic(t.Context(), "t")
			assert.NoError(t, err)
		})

		p := kmsg.NewFetchRequestTopicPartition()
		p.PartitionMaxBytes = 1
		q := kmsg.NewPtrFetchRequest()
		q.MinBytes = 10_000
		q.MaxWaitMillis = 30_000
		q.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{p}}}

		began := time.Now()
		b.roundTrip(q, 11)
		assert.InDelta(t, 1, time.Since(began).Seconds(), 0.5)
		time.Sleep(time.Second) // for the deletion's response
	})
}
