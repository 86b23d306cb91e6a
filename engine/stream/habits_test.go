package stream_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/client"
	"logbook/engine/failure"
	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/workbench"
)

// habits tests the rules in package engine's comment. It is not part of streamtest, because other
// transports need not provide a way to reopen the log or to stop the broker.
var habits = map[string]func(*testing.T, *rig){
	"keep and extend records":        keepRecords,
	"reuse a buffer":                 reuseBuffer,
	"change metadata":                changeMetadata,
	"close twice":                    closeTwice,
	"close from a callback":          closeFromCallback,
	"fail the test in a callback":    exitFromCallback,
	"send with LogAppendTime":        sendWithLogAppendTime,
	"close the inner client":         closeInnerClient,
	"close during a transaction":     closeDuringTransaction,
	"use after Close":                useAfterClose,
	"change after cancellation":      changeAfterCancel,
	"read after cancellation":        readAfterCancel,
	"send after cancellation":        sendAfterCancel,
	"test an error code":             testErrorCode,
	"lose the broker":                loseBroker,
	"delete below a negative offset": deleteNegative,
	"write acks as a number":         numericAcks,
	"recover from a panic":           recoverFromPanic,
	"join one after another":         joinInTurn,
}

// rig is a log whose topic "t" starts with the records numbered 0 to 9.
type rig struct {
	*stream.Client
	owner  io.Closer
	handle *stream.TopicHandle

	dial       func(patience time.Duration) (*stream.Client, io.Closer)
	stopBroker func() // nil for a directory
	virtual    bool   // the test runs in testing/synctest
	kafka      bool   // the exceptions in package kafkaclient's comment apply
}

func TestHabits(t *testing.T) {
	for name, habit := range habits {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachTransport(t, func(t *testing.T, r *rig) {
				r.open(t, 0)
				_, err := r.handle.AppendTo(t.Context(), 0, numberedRange(0, 10)...)
				require.NoError(t, err)
				habit(t, r)
			})
		})
	}
}

func eachTransport(t *testing.T, test func(*testing.T, *rig)) {
	run := func(newRig func(*testing.T) *rig) func(*testing.T) {
		return func(t *testing.T) { test(t, newRig(t)) }
	}
	t.Run("engine", func(t *testing.T) { synctest.Test(t, run(engineRig)) })
	t.Run("client", func(t *testing.T) { synctest.Test(t, run(clientRig)) })
	t.Run("kafkaclient", run(kafkaRig))
}

func engineRig(t *testing.T) *rig {
	dir := t.TempDir()
	return &rig{virtual: true, dial: func(time.Duration) (*stream.Client, io.Closer) {
		e, err := engine.Open(dir, engine.Options{})
		require.NoError(t, err)
		return e.Client, e
	}}
}

func clientRig(t *testing.T) *rig {
	n, err := servertest.StartInMemory(t.TempDir(), 1, nil)
	require.NoError(t, err)
	t.Cleanup(func() { n.Close() })

	r := &rig{virtual: true, stopBroker: func() { n.Stop(1) }}
	r.dial = func(patience time.Duration) (*stream.Client, io.Closer) {
		c, err := client.Dial(client.Options{Brokers: n.Addresses(), Dial: n.Dial, Patience: patience})
		require.NoError(t, err)
		return c.Client, c
	}
	return r
}

func kafkaRig(t *testing.T) *rig {
	k := kafkatest.Start(t, kafkatest.Options{})

	// Otherwise a crashed broker's in-memory disk is freed seconds later, when a test may be
	// measuring the heap.
	broker := k.Server(1)
	t.Cleanup(func() { runtime.KeepAlive(broker) })

	r := &rig{kafka: true, stopBroker: func() { k.Crash(1) }}
	r.dial = func(patience time.Duration) (*stream.Client, io.Closer) {
		c, err := kafkaclient.Dial(kafkaclient.Options{Brokers: k.Addrs(), Patience: patience})
		require.NoError(t, err)
		return c.Client, c
	}
	return r
}

func (r *rig) open(t *testing.T, patience time.Duration) {
	c, owner := r.dial(patience)
	t.Cleanup(func() { owner.Close() })
	r.Client = c
	r.owner = owner

	var err error
	r.handle, err = c.EnsureTopic(t.Context(), stream.Topic{
		Name: "t", Partitions: 1, Settings: topic.Settings{"retention.ms": "-1"},
	})
	require.NoError(t, err)
}

// settle lets background work finish, where virtual time makes that possible.
func (r *rig) settle() {
	if r.virtual {
		time.Sleep(time.Second)
	}
}

func (r *rig) producer(t *testing.T, opt stream.ProducerOptions) *stream.Producer {
	p, err := r.Producer(t.Context(), "t", opt)
	require.NoError(t, err)
	return p
}

func (r *rig) transactional(t *testing.T, reads stream.Reader) *stream.TransactionalProducer {
	opt := stream.TransactionOptions{Reads: reads, Timeout: 10 * time.Minute}
	p, err := r.TransactionalProducer(t.Context(), "p", opt)
	require.NoError(t, err)
	return p
}

// consumer returns a consumer that has returned record 0 and buffered the rest.
func (r *rig) consumer(t *testing.T) *stream.Consumer {
	c, err := r.Consumer(t.Context(), stream.ConsumerOptions{ID: "c", Topic: "t"})
	require.NoError(t, err)
	require.NoError(t, errOf(c.FetchWait(t.Context(), 1)))
	return c
}

func (r *rig) member(t *testing.T, opt stream.MemberOptions) *stream.Member {
	opt.Topics = []string{"t"}
	m, err := r.JoinGroup(t.Context(), "g", opt)
	require.NoError(t, err)
	return m
}

// requireStored checks that the topic holds exactly the records numbered 0 to n-1.
func (r *rig) requireStored(t *testing.T, n int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	var got []record.Record
	for d, err := range r.handle.Follow(ctx, cancel) {
		require.NoError(t, err)
		got = append(got, d.Record)
	}
	require.Equal(t, context.Canceled, ctx.Err(), "an open transaction hides records")
	requireNumbered(t, n, got)
}

func requireNumbered(t *testing.T, n int, got []record.Record) {
	t.Helper()
	require.Len(t, got, n)
	for i, r := range got {
		require.Equal(t, numberedRecord(i), record.Record{Key: r.Key, Value: r.Value, Headers: r.Headers})
	}
}

// numberedRecord returns a record whose key, value and header share one buffer.
func numberedRecord(i int) record.Record {
	b := fmt.Appendf(nil, "%04d", i)
	return record.Record{Key: b, Value: b, Headers: []record.Header{{Key: "id", Value: b}}}
}

func numberedRange(from, to int) (records []record.Record) {
	for i := from; i < to; i++ {
		records = append(records, numberedRecord(i))
	}
	return records
}

func errOf[T any](_ T, err error) error { return err }

func canceledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func keepRecords(t *testing.T, r *rig) {
	m := r.member(t, stream.MemberOptions{})
	var kept []record.Record
	for i, codec := range []record.Compression{record.None, record.Gzip, record.Zstd, record.None} {
		end := 20 + 10*i
		ctx := stream.WithCompression(t.Context(), codec)
		require.NoError(t, errOf(r.handle.AppendTo(ctx, 0, numberedRange(end-10, end)...)))
		for len(kept) < end {
			got, err := m.Fetch(ctx, 1)
			require.NoError(t, err)
			kept = append(kept, got[0].Record)
		}
	}

	for _, k := range kept {
		for _, b := range [][]byte{k.Key, k.Value, k.Headers[0].Value} {
			clear(b[len(b):cap(b)]) // what append may overwrite
		}
		clear(k.Headers[1:cap(k.Headers)])
	}
	for rec, err := range r.handle.Records(t.Context(), 0, 0) {
		require.NoError(t, err)
		clear(rec.Value)
	}
	r.requireStored(t, 50)

	require.NoError(t, r.owner.Close())
	requireNumbered(t, 50, kept)
}

func reuseBuffer(t *testing.T, r *rig) {
	ctx := t.Context()
	p := r.producer(t, stream.ProducerOptions{Linger: time.Hour})
	for _, rec := range numberedRange(10, 20) {
		require.NoError(t, errOf(p.SendAsync(ctx, rec)))
		clear(rec.Value)
		clear(rec.Headers)
	}
	require.NoError(t, p.Close())

	require.NoError(t, r.transactional(t, nil).Transact(ctx, func(tx *stream.Transaction) error {
		for _, rec := range numberedRange(20, 30) {
			require.NoError(t, tx.Append(ctx, "t", rec))
			clear(rec.Value)
			clear(rec.Headers)
		}
		return nil
	}))
	r.requireStored(t, 30)
}

func changeMetadata(t *testing.T, r *rig) {
	ctx := t.Context()
	m := r.member(t, stream.MemberOptions{})
	require.NoError(t, m.Commit(ctx))
	for range 2 {
		topics, err := r.Transport().Topics(ctx, "t")
		require.NoError(t, err)
		config, err := r.TopicConfig(ctx, "t")
		require.NoError(t, err)
		for _, s := range []topic.Settings{topics[0].Settings, config.Overrides, r.handle.Settings()} {
			assert.Equal(t, "-1", s["retention.ms"])
			clear(s)
		}

		g, err := r.DescribeGroup(ctx, "g")
		require.NoError(t, err)
		require.Len(t, g.Members, 1)
		for _, ps := range append(slices.Collect(maps.Values(g.Members)), m.Assignment()) {
			assert.Equal(t, []stream.Partition{{Topic: "t"}}, ps)
			clear(ps)
		}

		offsets, err := r.Transport().Committed(ctx, "g")
		require.NoError(t, err)
		assert.Len(t, offsets, 1)
		clear(offsets)
	}
}

func closeTwice(t *testing.T, r *rig) {
	release := make(chan struct{})
	p := r.producer(t, stream.ProducerOptions{
		BatchRecords: 1,
		Acknowledged: func(stream.Appended, int) { <-release },
	})
	for _, rec := range numberedRange(10, 20) {
		require.NoError(t, errOf(p.SendAsync(t.Context(), rec)))
	}

	var closers sync.WaitGroup
	for _, c := range []io.Closer{p, p, r.owner, r.owner, r.Client} {
		closers.Go(func() {
			c.Close()
			assert.EqualValues(t, 10, p.Stats().Acknowledged, "%T", c)
			assert.Equal(t, stream.ErrClosed, c.Close(), "%T", c)
		})
		r.settle()
	}
	close(release)
	closers.Wait()

	r.open(t, 0)
	r.requireStored(t, 20)
}

func closeFromCallback(t *testing.T, r *rig) {
	for i, duringClose := range []bool{false, true} {
		var p *stream.Producer
		closeAll := func() {
			r.owner.Close()
			r.Close()
			p.Close()
		}
		p = r.producer(t, stream.ProducerOptions{
			Linger:       time.Hour,
			BatchBytes:   4 << 20,
			Acknowledged: func(stream.Appended, int) { closeAll() },
			Failed:       func(record.Record, error) { closeAll() },
		})
		tooLarge := record.Record{Value: make([]byte, 2<<20)}
		rand.Read(tooLarge.Value) // also when compressed
		require.NoError(t, errOf(p.SendAsync(t.Context(), tooLarge)))
		require.NoError(t, errOf(p.SendAsync(t.Context(), numberedRecord(10+i))))

		if duringClose {
			require.NoError(t, r.owner.Close())
		} else {
			require.NoError(t, p.Flush(t.Context()))
		}
		assert.Equal(t, stream.ErrClosed, r.owner.Close())
		assert.EqualValues(t, 1, p.Stats().Failed)
		r.open(t, 0)
	}
	r.requireStored(t, 12)
}

func exitFromCallback(t *testing.T, r *rig) {
	p := r.producer(t, stream.ProducerOptions{
		BatchRecords: 1,
		Acknowledged: func(stream.Appended, int) { runtime.Goexit() },
		Failed:       func(record.Record, error) { runtime.Goexit() },
	})
	for _, rec := range []record.Record{numberedRecord(10), r.invalidRecord(t), numberedRecord(11)} {
		require.NoError(t, errOf(p.SendAsync(t.Context(), rec)))
	}

	require.NoError(t, p.Close())
	assert.EqualValues(t, 1, p.Stats().Failed)
	r.requireStored(t, 12)
}

// invalidRecord limits the topic's timestamps, and returns a record that is beyond the limit.
func (r *rig) invalidRecord(t *testing.T) record.Record {
	change := stream.TopicChange{Set: topic.Settings{"message.timestamp.after.max.ms": "1h"}}
	require.NoError(t, r.AlterTopic(t.Context(), "t", change))
	return record.Record{Timestamp: time.Now().AddDate(1, 0, 0)}
}

func sendWithLogAppendTime(t *testing.T, r *rig) {
	if r.kafka {
		t.Skip("franz-go does not report the broker's time")
	}
	ctx := t.Context()
	change := stream.TopicChange{Set: topic.Settings{"message.timestamp.type": "LogAppendTime"}}
	require.NoError(t, r.AlterTopic(ctx, "t", change))
	p := r.producer(t, stream.ProducerOptions{Linger: time.Hour, BatchRecords: 2})

	old := record.Record{Timestamp: time.Now().Add(-time.Hour)}
	for _, first := range []record.Record{old, {}} {
		require.NoError(t, errOf(p.SendAsync(ctx, first)))
		at, err := p.Send(ctx, old)
		require.NoError(t, err)

		q := stream.Fetch{Partition: stream.Partition{Topic: "t"}, Offset: at.Offset}
		stored, err := r.Transport().Fetch(ctx, q)
		require.NoError(t, err)
		assert.Equal(t, stored.Records[0].Timestamp.UnixMilli(), at.Timestamp.UnixMilli())
	}
}

func closeInnerClient(t *testing.T, r *rig) {
	require.NoError(t, r.Close())
	require.NoError(t, r.owner.Close())
	r.open(t, 0)
	r.requireStored(t, 10)
}

func closeDuringTransaction(t *testing.T, r *rig) {
	ctx := t.Context()
	err := r.transactional(t, nil).Transact(ctx, func(tx *stream.Transaction) error {
		large := record.Record{Value: make([]byte, 400<<10)}
		require.NoError(t, tx.Append(ctx, "t", large, large)) // sends the first
		return r.owner.Close()
	})
	require.ErrorIs(t, err, stream.ErrClosed)

	r.open(t, 0)
	require.NoError(t, errOf(r.handle.Append(ctx, numberedRecord(10))))
	r.requireStored(t, 11)
}

func useAfterClose(t *testing.T, r *rig) {
	ctx := t.Context()
	c := r.consumer(t)
	m := r.member(t, stream.MemberOptions{})
	p := r.producer(t, stream.ProducerOptions{})
	require.NoError(t, r.owner.Close())

	for name, err := range map[string]error{
		"Append":          errOf(r.handle.Append(ctx, record.Record{})),
		"SendAsync":       errOf(p.SendAsync(ctx, record.Record{})),
		"Consumer.Fetch":  errOf(c.Fetch(ctx, 1)),
		"Consumer.Commit": c.Commit(ctx),
		"Consumer.Lag":    errOf(c.Lag(ctx)),
		"Member.Fetch":    errOf(m.Fetch(ctx, 1)),
		"Member.Close":    m.Close(),
		"Topics":          errOf(r.Topics(ctx)),
	} {
		assert.ErrorIs(t, err, stream.ErrClosed, name)
	}
}

func changeAfterCancel(t *testing.T, r *rig) {
	ctx := t.Context()
	c := r.consumer(t)
	require.NoError(t, c.Commit(ctx))
	p := r.producer(t, stream.ProducerOptions{})
	tp := r.transactional(t, c)
	require.NoError(t, errOf(c.FetchWait(ctx, 1)))

	done := canceledContext()
	for name, err := range map[string]error{
		"Append":        errOf(r.handle.Append(done, record.Record{})),
		"AppendTo":      errOf(r.handle.AppendTo(done, 0, record.Record{})),
		"Send":          errOf(p.Send(done, record.Record{})),
		"Transact":      tp.Transact(done, func(*stream.Transaction) error { return io.EOF }),
		"fence":         errOf(r.TransactionalProducer(done, "p", stream.TransactionOptions{})),
		"JoinGroup":     errOf(r.JoinGroup(done, "g", stream.MemberOptions{Topics: []string{"t"}})),
		"CreateTopic":   errOf(r.CreateTopic(done, "u", 1, nil)),
		"OpenTopic":     errOf(r.OpenTopic(done, "v", 1, nil)),
		"AlterTopic":    r.AlterTopic(done, "t", stream.TopicChange{Partitions: 2}),
		"DeleteRecords": errOf(r.DeleteRecords(done, "t", 0, 5)),
		"SetOffsets":    r.SetOffsets(done, "c", map[stream.Partition]int64{{Topic: "t"}: 5}),
		"DeleteGroup":   r.DeleteGroup(done, "c"),
		"DeleteTopic":   r.DeleteTopic(done, "t"),
	} {
		assert.ErrorIs(t, err, context.Canceled, name)
	}
	r.settle()

	topics, err := r.Transport().Topics(ctx)
	require.NoError(t, err)
	require.Len(t, topics, 1)
	assert.Equal(t, 1, topics[0].Partitions)
	offset, _, err := r.Committed(ctx, "c", "t", 0)
	require.NoError(t, err)
	assert.EqualValues(t, 1, offset)
	assert.EqualValues(t, 1, c.Position(), "Transact rewinds")
	r.requireStored(t, 10)

	err = tp.Transact(ctx, func(*stream.Transaction) error { return errOf(c.FetchWait(ctx, 1)) })
	assert.NoError(t, err, "the producer was fenced")
}

func readAfterCancel(t *testing.T, r *rig) {
	c := r.consumer(t)
	m := r.member(t, stream.MemberOptions{})
	require.NoError(t, errOf(m.Fetch(t.Context(), 1)))
	assert.ErrorIs(t, errOf(c.Fetch(canceledContext(), 1)), context.Canceled)
	assert.ErrorIs(t, errOf(c.FetchWait(canceledContext(), 1)), context.Canceled)
	assert.ErrorIs(t, errOf(m.Fetch(canceledContext(), 1)), context.Canceled)

	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	records, err := c.FetchWait(expired, 100)
	require.NoError(t, err)
	assert.EqualValues(t, 1, records[0].Offset)
	delivered, err := m.Fetch(expired, 100)
	require.NoError(t, err)
	assert.EqualValues(t, 1, delivered[0].Offset)

	var errs []error
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for _, err := range r.handle.Records(ctx, 0, 0) {
		errs = append(errs, err)
		cancel()
	}
	assert.Equal(t, []error{nil, context.Canceled}, errs)

	errs = nil
	ctx, cancel = context.WithCancel(t.Context())
	defer cancel()
	for _, err := range r.handle.Follow(ctx, nil) {
		errs = append(errs, err)
		cancel()
	}
	assert.Equal(t, []error{nil}, errs)
}

func sendAfterCancel(t *testing.T, r *rig) {
	p := r.producer(t, stream.ProducerOptions{})
	pending, err := p.SendAsync(canceledContext(), numberedRecord(10))
	require.NoError(t, err)
	require.NoError(t, p.Flush(t.Context()))

	for range 50 {
		require.NoError(t, p.Flush(canceledContext()))
		require.NoError(t, errOf(pending.Wait(canceledContext())))
	}
	r.requireStored(t, 11)

	// A canceled send does not keep the next from noticing new partitions.
	require.NoError(t, r.AlterTopic(t.Context(), "t", stream.TopicChange{Partitions: 2}))
	require.NoError(t, errOf(p.SendAsync(canceledContext(), record.Record{})))
	for _, rec := range numberedRange(0, 8) {
		at, err := p.Send(t.Context(), rec)
		require.NoError(t, err)
		assert.Equal(t, topic.Murmur2.Partition(rec.Key, 2), at.Partition)
	}
}

func testErrorCode(t *testing.T, r *rig) {
	ctx := t.Context()
	for code, err := range map[failure.Code]error{
		failure.UnknownTopic:     errOf(r.Topic(ctx, "u")),
		failure.BadRequest:       errOf(r.handle.Append(ctx, r.invalidRecord(t))),
		failure.TopicExists:      errOf(r.CreateTopic(ctx, "t", 1, nil)),
		failure.UnknownPartition: errOf(r.handle.AppendTo(ctx, 1, record.Record{})),
	} {
		assert.ErrorIs(t, err, code)
		assert.NotErrorIs(t, err, failure.Unavailable)
	}
	assert.ErrorIs(t, errOf(r.DeleteRecords(ctx, "t", 1, 0)), failure.UnknownPartition)
}

func loseBroker(t *testing.T, r *rig) {
	if r.stopBroker == nil {
		t.Skip("an embedded broker has no outages")
	}
	ctx := t.Context()
	r.open(t, 3*time.Second)
	reader := r.consumer(t)
	require.NoError(t, reader.SeekTo(0))
	committer := r.consumer(t)
	m := r.member(t, stream.MemberOptions{LeaveTimeout: -1})
	p := r.producer(t, stream.ProducerOptions{})
	r.stopBroker()

	var calls sync.WaitGroup
	for name, call := range map[string]func() error{
		"Append":          func() error { return errOf(r.handle.Append(ctx, record.Record{})) },
		"Send":            func() error { return errOf(p.Send(ctx, record.Record{})) },
		"Fetch":           func() error { return errOf(reader.Fetch(ctx, 1)) },
		"Consumer.Commit": func() error { return committer.Commit(ctx) },
		"Member.Commit":   func() error { return m.Commit(ctx) },
		"Topics":          func() error { return errOf(r.Topics(ctx)) },
		"Groups":          func() error { return errOf(r.Groups(ctx)) },
		"DescribeGroup":   func() error { return errOf(r.DescribeGroup(ctx, "g")) },
		"DeleteTopic":     func() error { return r.DeleteTopic(ctx, "t") },
		"DeleteRecords":   func() error { return errOf(r.DeleteRecords(ctx, "t", 0, 1)) },
	} {
		calls.Go(func() {
			err := call()
			assert.ErrorIs(t, err, failure.Unavailable, name)
			assert.NotErrorIs(t, err, context.Canceled, name)
			if e, ok := errors.AsType[*failure.Error](err); assert.True(t, ok, name) {
				assert.Error(t, e.Err, name)
			}
		})
	}
	calls.Wait()

	short, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
	defer cancel()
	err := errOf(r.Topics(short))
	assert.ErrorIs(t, err, context.DeadlineExceeded)
	assert.NotErrorIs(t, err, failure.Unavailable, "the caller's own deadline is not an outage")
}

func deleteNegative(t *testing.T, r *rig) {
	for _, c := range []struct{ below, start int64 }{{-1, 0}, {-2, 0}, {3, 3}, {-1, 3}} {
		start, err := r.DeleteRecords(t.Context(), "t", 0, c.below)
		require.NoError(t, err)
		assert.Equal(t, c.start, start)
	}
}

func numericAcks(t *testing.T, r *rig) {
	for _, acks := range []stream.Acks{"0", "1", "-1", stream.AcksFailFast, stream.AcksKafkaAll} {
		p := r.producer(t, stream.ProducerOptions{Acks: acks})
		assert.NoError(t, errOf(p.Send(t.Context(), record.Record{})), acks)
	}
}

func recoverFromPanic(t *testing.T, r *rig) {
	calls := 0
	m := r.member(t, stream.MemberOptions{Assigned: func(context.Context, []stream.Partition) error {
		calls++
		if calls == 1 {
			panic("cannot load the state")
		}
		return nil
	}})
	assert.Panics(t, func() { m.Fetch(t.Context(), 1) })
	require.NoError(t, errOf(m.Fetch(t.Context(), 1)))
	assert.Equal(t, 2, calls)

	dir := t.TempDir()
	q := workbench.Query{Where: func(record.Record) bool { panic("bad filter") }}
	assert.Panics(t, func() {
		workbench.Export(t.Context(), r.Client, "t", filepath.Join(dir, "t.csv"), q)
	})
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	assert.Empty(t, files)
}

func joinInTurn(t *testing.T, r *rig) {
	opt := stream.MemberOptions{SessionTimeout: 3 * time.Minute}
	began := time.Now()
	for range 4 {
		r.member(t, opt)
	}
	assert.Less(t, time.Since(began), opt.SessionTimeout/3, "a join waited for a regular heartbeat")
}
