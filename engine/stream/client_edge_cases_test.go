package stream_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/consumer"
	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
	"logbook/engine/vfs"
	"logbook/engine/wire"
)

func codeOf(t *testing.T, err error) failure.Code {
	t.Helper()
	e := &failure.Error{}
	require.ErrorAs(t, err, &e)
	return e.Code
}

// Invalid options and arguments are rejected with an error code and the offending value.
func TestInvalidArguments(t *testing.T) {
	ctx := t.Context()
	c := openBrokers(t) // use real brokers, to check that sub-millisecond timeouts, which requests cannot encode, are rejected
	h, err := c.OpenTopic(ctx, "flights", 1, nil)
	require.NoError(t, err)
	_, err = h.Append(ctx, record.Record{Value: []byte("a")})
	require.NoError(t, err)
	producer := func(opt stream.ProducerOptions) error {
		p, err := c.Producer(ctx, "flights", opt)
		if err == nil {
			_, err = p.Send(ctx, record.Record{Value: []byte("a")})
		}
		return err
	}
	member := func(opt stream.MemberOptions) error {
		opt.Topics = []string{"flights"}
		_, err := c.JoinGroup(ctx, "g", opt)
		return err
	}
	for want, ask := range map[string]func() error{
		"ProducerOptions.Linger is -1":       func() error { return producer(stream.ProducerOptions{Linger: -1}) },
		"ProducerOptions.BatchBytes is -5":   func() error { return producer(stream.ProducerOptions{BatchBytes: -5}) },
		"does not fit the producer's buffer": func() error { return producer(stream.ProducerOptions{BufferBytes: 7}) },
		"SessionTimeout is 1ns; it must be":  func() error { return member(stream.MemberOptions{SessionTimeout: 1}) },
		"SessionTimeout is -1s; it must be":  func() error { return member(stream.MemberOptions{SessionTimeout: -time.Second}) },
		"RebalanceTimeout is 999µs; it must": func() error { return member(stream.MemberOptions{RebalanceTimeout: 999 * time.Microsecond}) },
		"Reset is 3; it must be ResetError":  func() error { return member(stream.MemberOptions{Reset: 3}) },
		"Reset is -1; it must be ResetError": func() error {
			_, err := c.Consumer(ctx, stream.ConsumerOptions{ID: "c", Topic: "flights", Reset: -1})
			return err
		},
		"Timeout is 1µs; it must be": func() error {
			_, err := c.TransactionalProducer(ctx, "p", stream.TransactionOptions{Timeout: time.Microsecond})
			return err
		},
		"has no partition -1": func() error { _, err := h.AppendTo(ctx, -1, record.Record{}); return err },
	} {
		err := ask()
		require.ErrorContains(t, err, want)
		assert.Contains(t, []failure.Code{failure.BadRequest, failure.TooLarge, failure.UnknownPartition, failure.OutOfRange}, codeOf(t, err), want)
	}
	first, next, err := h.Offsets(ctx, 0)
	require.NoError(t, err)
	assert.Equal(t, []int64{0, 1}, []int64{first, next}, "nothing was stored or deleted")
}

// Iterating with TopicHandle.Records ends even if the loop body appends a record for each one it reads.
func TestAppendWhileIterating(t *testing.T) {
	ctx := t.Context()
	h, err := openDirectory(t).OpenTopic(ctx, "flights", 1, nil)
	require.NoError(t, err)
	_, err = h.AppendTo(ctx, 0, record.Record{Value: []byte("a")}, record.Record{Value: []byte("b")})
	require.NoError(t, err)
	for _, want := range []int{2, 4, 8} {
		n := 0
		for r, err := range h.Records(ctx, 0, 0) {
			require.NoError(t, err)
			_, err = h.AppendTo(ctx, 0, record.Record{Value: r.Value})
			require.NoError(t, err)
			n++
		}
		assert.Equal(t, want, n)
	}
}

// slowTransport delays each write by a second.
type slowTransport struct{ stream.Transport }

func (s slowTransport) Produce(ctx context.Context, p stream.Partition, acks stream.Acks, records []record.Record) (stream.Appended, error) {
	time.Sleep(time.Second)
	return s.Transport.Produce(ctx, p, acks, records)
}

func TestCancelledFlushReturnsError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := stream.New(slowTransport{openDirectory(t).Transport()})
		_, err := c.OpenTopic(ctx, "flights", 2, nil)
		require.NoError(t, err)
		p, err := c.Producer(ctx, "flights", stream.ProducerOptions{Linger: time.Hour})
		require.NoError(t, err)
		_, err = p.SendTo(ctx, 0, record.Record{Value: []byte("a")})
		require.NoError(t, err)
		require.NoError(t, p.Flush(ctx))
		_, err = p.SendTo(ctx, 1, record.Record{Value: []byte("b")})
		require.NoError(t, err)
		over, end := context.WithCancel(ctx)
		end()
		require.ErrorIs(t, p.Flush(over), context.Canceled)
		require.NoError(t, p.Flush(ctx))
		assert.EqualValues(t, 2, p.Stats().Acknowledged)
	})
}

// Commit reports a revoked partition with uncommitted records, and still commits the other partitions.
func TestACommitAfterARebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := openDirectory(t)
		h, err := c.OpenTopic(ctx, "flights", 2, nil)
		require.NoError(t, err)
		for p := range 2 {
			_, err = h.AppendTo(ctx, p, record.Record{Value: []byte("a")})
			require.NoError(t, err)
		}
		opt := stream.MemberOptions{Topics: []string{"flights"}, SessionTimeout: 300 * time.Millisecond}
		m, err := c.JoinGroup(ctx, "g", opt)
		require.NoError(t, err)
		for range 2 {
			_, err := m.Fetch(ctx, 10)
			require.NoError(t, err)
		}
		other, err := c.JoinGroup(ctx, "g", opt) // blocks until the first member has rejoined and the rebalance is complete
		require.NoError(t, err)
		for len(m.Assignment()) != 1 {
			time.Sleep(time.Millisecond)
		}
		assert.Equal(t, failure.Rejoin, codeOf(t, m.Commit(ctx)))
		require.NoError(t, m.Commit(ctx), "the error is reported only once")
		g, err := c.DescribeGroup(ctx, "g")
		require.NoError(t, err)
		require.Len(t, g.Offsets, 1)
		assert.Equal(t, m.Assignment()[0], g.Offsets[0].Partition)
		again, err := other.Fetch(ctx, 10)
		require.NoError(t, err)
		assert.Len(t, again, 1, "the new owner receives the uncommitted record")
		require.NoError(t, other.Commit(ctx))
	})
}

// failingTransport fails one fetch for each error in its channel.
type failingTransport struct {
	stream.Transport
	errs chan error
}

func (l failingTransport) Fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	select {
	case err := <-l.errs:
		return stream.Fetched{}, err
	default:
		return l.Transport.Fetch(ctx, q)
	}
}

// If a background fetch fails and a later retry succeeds, Fetch does not return the old error.
func TestStalePrefetchErrorIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, h := openInMemory(t, vfs.NewMem())
		trouble := make(chan error, 1)
		trouble <- &failure.Error{Code: failure.UnknownTopic, Message: "there is no topic"}
		c := stream.New(failingTransport{e.Transport(), trouble})
		m, err := c.JoinGroup(t.Context(), "g", stream.MemberOptions{Topics: []string{"flights"}})
		require.NoError(t, err)
		_, err = h.Append(t.Context(), record.Record{Value: []byte("a")})
		require.NoError(t, err)
		time.Sleep(2 * time.Second) // virtual time
		got, err := m.Fetch(t.Context(), 10)
		require.NoError(t, err)
		assert.Len(t, got, 1)
		require.NoError(t, c.Close())
		require.NoError(t, e.Close())
	})
}

// Calling Transact inside Transact fails, because the inner call would commit part of the outer transaction.
func TestNestedTransactionIsRejected(t *testing.T) {
	ctx := t.Context()
	c := openDirectory(t)
	_, err := c.OpenTopic(ctx, "flights", 1, nil)
	require.NoError(t, err)
	p, err := c.TransactionalProducer(ctx, "payer", stream.TransactionOptions{})
	require.NoError(t, err)
	within := func(tx *stream.Transaction) error {
		return tx.Append(ctx, "flights", record.Record{Value: []byte("a")})
	}
	require.NoError(t, p.Transact(ctx, func(tx *stream.Transaction) error {
		assert.Equal(t, failure.BadRequest, codeOf(t, p.Transact(ctx, within)))
		return within(tx)
	}))
	require.NoError(t, p.Transact(ctx, within))
}

// An error from a custom offset store is wrapped in a *failure.Error, and errors.As still finds the original error.
func TestOffsetStoreErrors(t *testing.T) {
	ctx := t.Context()
	c := openDirectory(t)
	h, err := c.OpenTopic(ctx, "flights", 1, nil)
	require.NoError(t, err)
	_, err = h.AppendTo(ctx, 0, record.Record{Value: []byte("a")}, record.Record{Value: []byte("b")})
	require.NoError(t, err)
	opt := stream.ConsumerOptions{ID: "a/b", Topic: "flights", Store: consumer.NewFileStore(vfs.NewMem(), "offsets")}
	_, err = c.Consumer(ctx, opt)
	assert.Equal(t, failure.BadRequest, codeOf(t, err))
	opt.ID = "reader"
	r, err := c.Consumer(ctx, opt)
	require.NoError(t, err)
	_, err = r.Fetch(ctx, 2)
	require.NoError(t, err)
	require.NoError(t, r.Commit(ctx))

	require.NoError(t, r.SeekTo(1))
	err = r.Commit(ctx)
	assert.Equal(t, failure.Regression, codeOf(t, err))
	back := &consumer.OffsetRegressionError{}
	require.ErrorAs(t, err, &back)
	assert.EqualValues(t, 2, back.Committed)
	require.NoError(t, r.SeekTo(9))
	assert.Equal(t, failure.BadRequest, codeOf(t, r.Commit(ctx)))
	assert.Equal(t, failure.BadRequest, codeOf(t, r.SeekTo(-1)))
}

// startBroker starts a broker and returns a protocol client and a stream client for it.
func startBroker(t *testing.T) (*client.Client, *stream.Client) {
	n, err := servertest.Start(t.TempDir(), 1, nil)
	require.NoError(t, err)
	t.Cleanup(func() { n.Close() })
	brokers, err := client.New(client.Options{Brokers: n.Addresses()})
	require.NoError(t, err)
	t.Cleanup(func() { brokers.Close() })
	c := brokers.Stream()
	t.Cleanup(func() { c.Close() })
	return brokers, c
}

// Readers restart at the beginning of a recreated topic that is shorter than their position.
func TestReadersOfRecreatedTopic(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	brokers, c := startBroker(t)
	h, err := c.OpenTopic(ctx, "flights", 1, nil)
	require.NoError(t, err)
	_, err = h.AppendTo(ctx, 0, record.Record{Value: []byte("a")}, record.Record{Value: []byte("b")})
	require.NoError(t, err)
	r, err := c.Consumer(ctx, stream.ConsumerOptions{ID: "c", Topic: "flights"})
	require.NoError(t, err)
	m, err := c.JoinGroup(ctx, "g", stream.MemberOptions{Topics: []string{"flights"}})
	require.NoError(t, err)
	_, err = r.Fetch(ctx, 10)
	require.NoError(t, err)
	require.NoError(t, r.Commit(ctx))
	_, err = m.Fetch(ctx, 10)
	require.NoError(t, err)
	require.NoError(t, m.Commit(ctx))

	require.NoError(t, brokers.DeleteTopic(ctx, "flights"))
	_, err = c.CreateTopic(ctx, "flights", 1, nil)
	require.NoError(t, err)
	_, err = h.AppendTo(ctx, 0, record.Record{Value: []byte("new")})
	require.NoError(t, err)
	got, err := r.FetchWait(ctx, 10)
	require.NoError(t, err)
	require.Len(t, got, 1)
	assert.Equal(t, "new", string(got[0].Value))
	require.NoError(t, r.Commit(ctx))
	var read []stream.Delivered
	for len(read) == 0 && ctx.Err() == nil {
		read, err = m.Fetch(ctx, 10) // retry on errors, because the recreated topic may briefly be reported as unknown
	}
	require.NoError(t, err)
	assert.Equal(t, "new", string(read[0].Value))
	require.NoError(t, m.Commit(ctx))
}

func TestGroupReadsAddedPartitions(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	brokers, c := startBroker(t)
	_, err := c.OpenTopic(ctx, "flights", 1, nil)
	require.NoError(t, err)
	m, err := c.JoinGroup(ctx, "g", stream.MemberOptions{Topics: []string{"flights"}, SessionTimeout: 6 * time.Second})
	require.NoError(t, err)
	require.NoError(t, brokers.AlterTopic(ctx, wire.AlterTopic{Name: "flights", Partitions: 3}))
	h, err := c.Topic(ctx, "flights")
	require.NoError(t, err)
	_, err = h.AppendTo(ctx, 2, record.Record{Value: []byte("a")})
	require.NoError(t, err)
	got, err := m.Fetch(ctx, 1)
	require.NoError(t, err)
	assert.Equal(t, 2, got[0].Partition)
	require.NoError(t, m.Commit(ctx))
	assert.Len(t, m.Assignment(), 3)
}
