package kafka_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"logbook/engine/internal/broker/kafka"
	"logbook/engine/kafkatest"
)

// consumeValues reads n records from the start of a topic, and then polls briefly for unexpected extra records.
func consumeValues(t *testing.T, c *kafkatest.Cluster, topic string, n int, opts ...kgo.Opt) (out []string) {
	// Fetch sessions are disabled because franz-go has a race between closing them and updating metadata.
	k := client(t, c, append(opts, kgo.ConsumeTopics(topic), kgo.DisableFetchSessions(), kgo.FetchMaxWait(100*time.Millisecond))...)
	defer k.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for len(out) < n && ctx.Err() == nil {
		k.PollFetches(ctx).EachRecord(func(r *kgo.Record) { out = append(out, string(r.Value)) })
	}
	more, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	k.PollFetches(more).EachRecord(func(r *kgo.Record) { out = append(out, string(r.Value)) })
	return out
}

var readCommitted = kgo.FetchIsolationLevel(kgo.ReadCommitted())

// read_committed consumers see neither aborted nor open transactions, while read_uncommitted consumers see every record.
func TestTransactions(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	p := client(t, c, kgo.TransactionalID("p"), kgo.DefaultProduceTopic("flights"))
	ctx := t.Context()
	_, err := kadm.NewClient(p).CreateTopics(ctx, 1, 3, nil, "flights")
	require.NoError(t, err)
	in := func(end kgo.TransactionEndTry, values ...string) {
		require.NoError(t, p.BeginTransaction())
		for _, v := range values {
			require.NoError(t, p.ProduceSync(ctx, kgo.StringRecord(v)).FirstErr())
		}
		require.NoError(t, p.EndTransaction(ctx, end))
	}
	in(kgo.TryCommit, "a", "b")
	in(kgo.TryAbort, "x", "y")
	in(kgo.TryCommit, "c")
	assert.Equal(t, []string{"a", "b", "c"}, consumeValues(t, c, "flights", 3, readCommitted))
	assert.Equal(t, []string{"a", "b", "x", "y", "c"}, consumeValues(t, c, "flights", 5))

	require.NoError(t, p.BeginTransaction())
	require.NoError(t, p.ProduceSync(ctx, kgo.StringRecord("d")).FirstErr())
	plain := client(t, c, kgo.DefaultProduceTopic("flights"))
	require.NoError(t, plain.ProduceSync(ctx, kgo.StringRecord("e")).FirstErr())
	assert.Equal(t, []string{"a", "b", "c"}, consumeValues(t, c, "flights", 3, readCommitted), "e is beyond the last stable offset")
	assert.Equal(t, []string{"a", "b", "x", "y", "c", "d", "e"}, consumeValues(t, c, "flights", 7))
	require.NoError(t, p.EndTransaction(ctx, kgo.TryCommit))
	assert.Equal(t, []string{"a", "b", "c", "d", "e"}, consumeValues(t, c, "flights", 5, readCommitted))

	// Restart every broker to check that transaction outcomes are durable.
	for id := 1; id <= 3; id++ {
		c.Crash(id)
		c.Restart(id)
	}
	assert.Equal(t, []string{"a", "b", "c", "d", "e"}, consumeValues(t, c, "flights", 5, readCommitted))
}

// A new producer with the same transactional ID aborts the open transaction and fences the old producer.
func TestFencedProducer(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{})
	ctx := t.Context()
	old := client(t, c, kgo.TransactionalID("p"), kgo.DefaultProduceTopic("flights"))
	require.NoError(t, old.BeginTransaction())
	require.NoError(t, old.ProduceSync(ctx, kgo.StringRecord("old")).FirstErr())
	fresh := client(t, c, kgo.TransactionalID("p"), kgo.DefaultProduceTopic("flights"))
	require.NoError(t, fresh.BeginTransaction())
	require.NoError(t, fresh.ProduceSync(ctx, kgo.StringRecord("new")).FirstErr())
	assert.Error(t, old.ProduceSync(ctx, kgo.StringRecord("late")).FirstErr())
	assert.Error(t, old.EndTransaction(ctx, kgo.TryCommit))
	require.NoError(t, fresh.EndTransaction(ctx, kgo.TryCommit))
	assert.Equal(t, []string{"new"}, consumeValues(t, c, "flights", 1, readCommitted))
}

// Before KIP-890, a partition's leader only asks the coordinator whether a write is allowed. The
// coordinator confirms its leadership before it refuses, and the refusal must still arrive.
func TestReplacedProducerIsRefusedInACluster(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Topics: map[string]int{"flights": 3}})
	ctx := t.Context()

	var want []string
	for _, versions := range []*kversion.Versions{kversion.V3_6_0(), kversion.Stable()} {
		for partition := range int32(3) { // with the coordinator as the leader, and without
			write := func(p *kgo.Client, value string) error {
				r := &kgo.Record{Topic: "flights", Partition: partition, Value: []byte(value)}
				return p.ProduceSync(ctx, r).FirstErr()
			}
			begin := func(value string) *kgo.Client {
				p := client(t, c, kgo.TransactionalID("p"), kgo.MaxVersions(versions),
					kgo.RecordPartitioner(kgo.ManualPartitioner()))
				require.NoError(t, p.BeginTransaction())
				require.NoError(t, write(p, value))
				return p
			}

			old := begin("old")
			fresh := begin("new")
			require.NoError(t, fresh.EndTransaction(ctx, kgo.TryCommit))
			want = append(want, "new")

			assert.ErrorIs(t, write(old, "late"), kerr.InvalidProducerEpoch)
			assert.Error(t, old.EndTransaction(ctx, kgo.TryCommit))
		}
	}
	assert.Equal(t, want, consumeValues(t, c, "flights", len(want), readCommitted))
}

// A transaction that times out is aborted and no longer blocks consumers.
func TestTransactionTimeout(t *testing.T) { synctest.Test(t, testTransactionTimeout) }

func testTransactionTimeout(t *testing.T) {
	b := startInMemory(t, func(c *kafka.Config) { c.Partitions = 1 })
	ctx := t.Context()
	p := b.client(kgo.TransactionalID("p"), kgo.DefaultProduceTopic("flights"), kgo.TransactionTimeout(300*time.Millisecond))
	require.NoError(t, p.BeginTransaction())
	require.NoError(t, p.ProduceSync(ctx, kgo.StringRecord("slow")).FirstErr())
	plain := b.client(kgo.DefaultProduceTopic("flights"))
	require.NoError(t, plain.ProduceSync(ctx, kgo.StringRecord("a")).FirstErr())
	assert.Equal(t, []string{"a"}, read(t, b.client(kgo.ConsumeTopics("flights"), readCommitted), 1))
	err := p.EndTransaction(ctx, kgo.TryCommit)
	assert.Error(t, err, "it was aborted")
	admin := kadm.NewClient(plain)
	// Wait for the state to leave PrepareAbort. The coordinator updates the state only after it has written the abort
	// markers.
	require.Eventually(t, func() bool {
		d, err := admin.DescribeTransactions(ctx, "p")
		return err == nil && d["p"].State != "PrepareAbort"
	}, 30*time.Second, 10*time.Millisecond)
	d, err := admin.DescribeTransactions(ctx, "p", "nobody")
	require.NoError(t, err)
	assert.Equal(t, "CompleteAbort", d["p"].State)
	assert.ErrorIs(t, d["nobody"].Err, kerr.TransactionalIDNotFound)
	all, err := admin.ListTransactions(ctx, nil, nil)
	require.NoError(t, err)
	assert.Equal(t, []string{"p"}, all.TransactionalIDs())
}

// A consume-transform-produce pipeline copies each record exactly once while brokers crash and members come and go.
func TestExactlyOnceThroughCrashes(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Partitions: 4})
	p := client(t, c, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.DefaultProduceTopic("from"))
	_, err := kadm.NewClient(p).CreateTopics(t.Context(), 4, 3, nil, "from", "to")
	require.NoError(t, err)
	const records = 3000
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	var mu sync.Mutex
	copied := 0
	count := func(n int) int {
		mu.Lock()
		defer mu.Unlock()
		copied += n
		return copied
	}
	var members sync.WaitGroup
	for i := range 3 {
		members.Go(func() {
			for count(0) < records && ctx.Err() == nil {
				copyInTransactions(ctx, t, c, fmt.Sprintf("copier %d", i), func(n int) bool { return count(n) < records })
			}
			cancel()
		})
	}
	for i := range records {
		p.Produce(ctx, kgo.StringRecord(strconv.Itoa(i)), func(_ *kgo.Record, err error) {
			if ctx.Err() == nil {
				assert.NoError(t, err)
			}
		})
		if i%1000 == 500 {
			require.NoError(t, p.Flush(ctx))
			id := i/1000 + 1
			c.Crash(id)
			c.Restart(id)
		}
	}
	members.Wait()
	times := map[string]int{}
	for _, v := range consumeValues(t, c, "to", records, readCommitted) {
		times[v]++
	}
	for i := range records {
		if n := times[strconv.Itoa(i)]; n != 1 {
			t.Errorf("record %d appears %d times", i, n)
		}
	}
}

// copyInTransactions runs a transactional consume-and-produce loop until it fails or the callback returns false. The
// callback receives the number of records copied.
func copyInTransactions(ctx context.Context, t *testing.T, c *kafkatest.Cluster, id string, more func(int) bool) {
	s, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(c.Addrs()...), kgo.TransactionalID(id), kgo.DefaultProduceTopic("to"), kgo.ConsumerGroup("copiers"), kgo.ConsumeTopics("from"),
		readCommitted, kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(200*time.Millisecond), kgo.AlwaysRetryEOF(), kgo.Dialer(c.Dial),
	)
	require.NoError(t, err)
	defer s.Close()
	for {
		got := s.PollFetches(ctx)
		if ctx.Err() != nil || !more(0) {
			return
		}
		if got.NumRecords() == 0 {
			continue
		}
		if err := s.Begin(); err != nil {
			return // give up on this client; the caller creates a new one
		}
		got.EachRecord(func(r *kgo.Record) { s.Produce(ctx, kgo.SliceRecord(r.Value), nil) })
		done, err := s.End(ctx, kgo.TryCommit)
		if err != nil {
			t.Logf("%s: %v", id, err)
			return
		}
		if done && !more(got.NumRecords()) {
			return
		}
	}
}

// Adding an invalid group name to a transaction must fail at once. The commit marker could never be delivered to that
// group, so the transaction would hang.
func TestTransactionRejectsInvalidGroup(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{})
	k := client(t, c)
	begin := func() (int64, int16) {
		q := kmsg.NewPtrInitProducerIDRequest()
		q.TransactionalID, q.TransactionTimeoutMillis = new("p"), 60_000
		for {
			r, err := q.RequestWith(t.Context(), k)
			require.NoError(t, err)
			if r.ErrorCode != kerr.ConcurrentTransactions.Code {
				require.NoError(t, kerr.ErrorForCode(r.ErrorCode))
				return r.ProducerID, r.ProducerEpoch
			}
		}
	}
	id, epoch := begin()
	for _, name := range []string{"", "a\x00b", "\xff", strings.Repeat("long", 8_000)} {
		q := kmsg.NewPtrAddOffsetsToTxnRequest()
		q.TransactionalID, q.ProducerID, q.ProducerEpoch, q.Group = "p", id, epoch, name
		r, err := q.RequestWith(t.Context(), k)
		require.NoError(t, err)
		assert.Equal(t, kerr.InvalidGroupID, kerr.ErrorForCode(r.ErrorCode), "%.20q", name)
	}
	begin()
}

// As in Kafka, transaction.max.timeout.ms defaults to 15 minutes. Flink needs it raised to an hour.
func TestMaxTransactionTimeout(t *testing.T) {
	k := client(t, kafkatest.Start(t, kafkatest.Options{}))
	begin := func(timeout time.Duration) error {
		q := kmsg.NewPtrInitProducerIDRequest()
		q.TransactionalID, q.TransactionTimeoutMillis = new("p"), int32(timeout.Milliseconds())
		r, err := q.RequestWith(t.Context(), k)
		require.NoError(t, err)
		return kerr.ErrorForCode(r.ErrorCode)
	}
	require.NoError(t, begin(15*time.Minute))
	require.ErrorIs(t, begin(time.Hour), kerr.InvalidTransactionTimeout)
	r, err := kadm.NewClient(k).AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "transaction.max.timeout.ms", Value: new("3600000")}})
	require.NoError(t, err)
	require.NoError(t, r[0].Err)
	assert.NoError(t, begin(time.Hour))
	assert.ErrorIs(t, begin(time.Hour+time.Millisecond), kerr.InvalidTransactionTimeout)
}

// The coordinator rejects offsets and groups that would make a transaction too large to persist, and keeps working.
func TestTransactionSizeLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{InMemory: true})
		k := client(t, c)
		const partitions = 1000
		_, err := kadm.NewClient(k).CreateTopics(t.Context(), partitions, 1, nil, "wide")
		require.NoError(t, err)
		begin := kmsg.NewPtrInitProducerIDRequest()
		begin.TransactionalID, begin.TransactionTimeoutMillis = new("p"), 60_000
		p, err := begin.RequestWith(t.Context(), k)
		require.NoError(t, err)
		add := func(group string) error {
			q := kmsg.NewPtrAddOffsetsToTxnRequest()
			q.TransactionalID, q.ProducerID, q.ProducerEpoch, q.Group = "p", p.ProducerID, p.ProducerEpoch, group
			r, err := q.RequestWith(t.Context(), k)
			require.NoError(t, err)
			return kerr.ErrorForCode(r.ErrorCode)
		}
		require.NoError(t, add("large"))
		commit := func(from, n int32) error {
			q := kmsg.NewPtrTxnOffsetCommitRequest()
			q.TransactionalID, q.ProducerID, q.ProducerEpoch, q.Group, q.Generation = "p", p.ProducerID, p.ProducerEpoch, "large", -1
			topic := kmsg.NewTxnOffsetCommitRequestTopic()
			topic.Topic = "wide"
			for id := range n {
				p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
				// Control characters make the stored offset metadata large, because JSON escapes each one as six bytes.
				p.Partition, p.Offset, p.Metadata = from+id, 0, new(strings.Repeat("\x01", 4000))
				topic.Partitions = append(topic.Partitions, p)
			}
			q.Topics = append(q.Topics, topic)
			r, err := q.RequestWith(t.Context(), k)
			require.NoError(t, err)
			return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
		}
		for from := int32(0); err == nil && from < partitions; from += 100 {
			err = commit(from, 100)
		}
		assert.Equal(t, kerr.InvalidCommitOffsetSize, err)
		require.NoError(t, commit(0, 1), "the coordinator still works")

		err = nil
		for i := 0; err == nil && i < 1000; i++ {
			err = add(fmt.Sprint(i, strings.Repeat("x", 200)))
		}
		assert.Error(t, err)
		end := kmsg.NewPtrEndTxnRequest()
		end.TransactionalID, end.ProducerID, end.ProducerEpoch, end.Commit = "p", p.ProducerID, p.ProducerEpoch, true
		r, err := end.RequestWith(t.Context(), k)
		require.NoError(t, err)
		assert.Zero(t, r.ErrorCode)
	})
}

// A transaction completes, and does not block consumers, even if its topics are deleted or recreated while it is open.
func TestTopicDeletedDuringTransaction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		a := kadm.NewClient(client(t, c))
		topics := []string{"gone", "again", "short", "stays"}
		_, err := a.CreateTopics(ctx, 1, 3, nil, topics...)
		require.NoError(t, err)
		write := func(value string, opts ...kgo.Opt) *kgo.Client { // each call creates a new client, to avoid cached topic metadata
			p := client(t, c, opts...)
			if len(opts) > 0 {
				require.NoError(t, p.BeginTransaction())
			}
			for _, topic := range topics {
				require.NoError(t, p.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr(), "to %s", topic)
			}
			return p
		}
		for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
			p := write(fmt.Sprint("in ", end), kgo.TransactionalID("p"))
			_, err := a.DeleteTopics(ctx, "gone", "again")
			require.NoError(t, err)
			ends, err := a.ListEndOffsets(ctx, "short")
			require.NoError(t, err)
			_, err = a.DeleteRecords(ctx, ends.Offsets())
			require.NoError(t, err)
			_, err = a.CreateTopic(ctx, 1, 3, nil, "again")
			require.NoError(t, err)
			require.NoError(t, p.EndTransaction(ctx, end))
			_, err = a.CreateTopic(ctx, 1, 3, nil, "gone")
			require.NoError(t, err)
		}
		write("after").Close()
		p := write("last", kgo.TransactionalID("p"))
		require.NoError(t, p.EndTransaction(ctx, kgo.TryCommit))
		for _, topic := range topics {
			want := []string{"after", "last"}
			if topic == "stays" {
				want = []string{"in true", "after", "last"}
			}
			assert.Equal(t, want, consumeValues(t, c, topic, len(want), readCommitted), "%s", topic)
		}
	})
}

// If a partition gets both a transactional and a non-transactional offset commit, the one sent later wins, even after
// a coordinator failover.
func TestPlainCommitDuringTransaction(t *testing.T) {
	b := start(t, nil)
	k := b.client()
	a := kadm.NewClient(k)
	ctx := t.Context()
	_, err := a.CreateTopic(ctx, 3, 1, nil, "flights")
	require.NoError(t, err)
	commit := func(partition int32, offset int64) {
		require.NoError(t, a.CommitAllOffsets(ctx, "g", kadm.OffsetsFromRecords(kgo.Record{Topic: "flights", Partition: partition, Offset: offset - 1})))
	}
	begin := kmsg.NewPtrInitProducerIDRequest()
	begin.TransactionalID, begin.TransactionTimeoutMillis = new("p"), 60_000
	p, err := begin.RequestWith(ctx, k)
	require.NoError(t, err)
	add := kmsg.NewPtrAddOffsetsToTxnRequest()
	add.TransactionalID, add.ProducerID, add.ProducerEpoch, add.Group = "p", p.ProducerID, p.ProducerEpoch, "g"
	added, err := add.RequestWith(ctx, k)
	require.NoError(t, err)
	require.Zero(t, added.ErrorCode)

	commit(0, 1) // this plain commit precedes the transactional one, so it loses
	in := kmsg.NewPtrTxnOffsetCommitRequest()
	in.TransactionalID, in.ProducerID, in.ProducerEpoch, in.Group, in.Generation = "p", p.ProducerID, p.ProducerEpoch, "g", -1
	topic := kmsg.NewTxnOffsetCommitRequestTopic()
	topic.Topic = "flights"
	for id := range int32(3) {
		part := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		part.Partition, part.Offset = id, 5
		topic.Partitions = append(topic.Partitions, part)
	}
	in.Topics = append(in.Topics, topic)
	r, err := in.RequestWith(ctx, k)
	require.NoError(t, err)
	require.Zero(t, r.Topics[0].Partitions[0].ErrorCode)
	commit(1, 2) // this plain commit follows the transactional one, so it wins

	b.restart()
	end := kmsg.NewPtrEndTxnRequest()
	end.TransactionalID, end.ProducerID, end.ProducerEpoch, end.Commit = "p", p.ProducerID, p.ProducerEpoch, true
	ended, err := end.RequestWith(ctx, k)
	require.NoError(t, err)
	require.Zero(t, ended.ErrorCode)
	require.Eventually(t, func() bool {
		got, err := a.FetchOffsets(ctx, "g")
		one, _ := got.Lookup("flights", 2)
		return err == nil && one.At == 5
	}, 20*time.Second, 10*time.Millisecond)
	got, err := a.FetchOffsets(ctx, "g")
	require.NoError(t, err)
	assert.Equal(t, map[string]map[int32]int64{"flights": {0: 5, 1: 2, 2: 5}}, offsetsOf(got))
}

func offsetsOf(all kadm.OffsetResponses) map[string]map[int32]int64 {
	out := map[string]map[int32]int64{}
	all.Each(func(o kadm.OffsetResponse) {
		if out[o.Topic] == nil {
			out[o.Topic] = map[int32]int64{}
		}
		out[o.Topic][o.Partition] = o.At
	})
	return out
}

func TestDelayedEndTxnDoesNotCommitTheNextTransaction(t *testing.T) {
	b, ctx := start(t, func(c *kafka.Config) { c.Partitions = 1 }), testContext(t)
	p := b.client(kgo.TransactionalID("p"), kgo.DefaultProduceTopic("flights"))
	id, epoch, err := p.ProducerID(ctx)
	require.NoError(t, err)
	for _, value := range []string{"first", "half", "last"} {
		require.NoError(t, p.BeginTransaction())
		require.NoError(t, p.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr())
		if value == "half" {
			r := b.roundTrip(&kmsg.EndTxnRequest{TransactionalID: "p", ProducerID: id, ProducerEpoch: epoch, Commit: true}, 5)
			assert.Equal(t, kerr.ProducerFenced.Code, r.(*kmsg.EndTxnResponse).ErrorCode)
		}
		require.NoError(t, p.EndTransaction(ctx, value != "half"))
	}
	assert.Equal(t, []string{"first", "last"}, read(t, b.client(kgo.ConsumeTopics("flights"), readCommitted), 2))
}
