package stream_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

// lossyTransport randomly drops transaction coordinator requests and responses.
type lossyTransport struct {
	stream.Transport
	rng      *rand.Rand
	lost     map[string]int
	lossless bool // disables random drops
}

var errLost = &failure.Error{Code: failure.Unavailable, Message: "the network is down"}

func (u *lossyTransport) try(what string, ask func() error) error {
	before, after := !u.lossless && u.rng.IntN(8) == 0, !u.lossless && u.rng.IntN(8) == 0
	if before {
		u.lost["request to "+what]++
		return errLost
	}
	if err := ask(); err != nil {
		return err
	}
	if after {
		u.lost["answer to "+what]++
		return errLost
	}
	return nil
}

func (u *lossyTransport) BeginProducer(ctx context.Context, p stream.ProducerID, timeout time.Duration) (self stream.ProducerID, err error) {
	err = u.try("begin", func() error { self, err = u.Transport.BeginProducer(ctx, p, timeout); return err })
	return self, err
}

func (u *lossyTransport) AddToTransaction(ctx context.Context, by stream.ProducerID, ps []stream.Partition, group string) error {
	return u.try("add", func() error { return u.Transport.AddToTransaction(ctx, by, ps, group) })
}

func (u *lossyTransport) EndTransaction(ctx context.Context, by stream.ProducerID, commit bool) (next stream.ProducerID, err error) {
	err = u.try(fmt.Sprint("end ", commit), func() error { next, err = u.Transport.EndTransaction(ctx, by, commit); return err })
	return next, err
}

// scriptedTransport drops produce responses and offset commits when the test tells it to. Dropping them at random
// would not be reproducible, because these requests run concurrently.
type scriptedTransport struct {
	*lossyTransport
	produce, commit bool
}

func (o *scriptedTransport) ProduceInTransaction(ctx context.Context, by stream.ProducerID, p stream.Partition, batch []byte) error {
	err := o.Transport.ProduceInTransaction(ctx, by, p, batch)
	if o.produce && p.ID == 0 && err == nil {
		return errLost
	}
	return err
}

func (o *scriptedTransport) CommitInTransaction(
	ctx context.Context, by stream.ProducerID, group string, m stream.Membership, at stream.Positions,
) error {
	if o.commit {
		return errLost
	}
	return o.Transport.CommitInTransaction(ctx, by, group, m, at)
}

// Despite lost messages, each record is copied exactly once and in order.
func TestTransactionsWithMessageLoss(t *testing.T) {
	lost := map[string]int{}
	for seed := range uint64(6) {
		reliable := openDirectory(t)
		_, err := reliable.CreateTopic(t.Context(), "events", 1, nil)
		require.NoError(t, err)
		out, err := reliable.CreateTopic(t.Context(), "copies", 2, nil)
		require.NoError(t, err)
		in, err := reliable.Topic(t.Context(), "events")
		require.NoError(t, err)
		const all = 60
		for i := range all {
			_, err := in.Append(t.Context(), record.Record{Value: fmt.Appendf(nil, "%d", i)})
			require.NoError(t, err)
		}
		transport := &scriptedTransport{lossyTransport: &lossyTransport{Transport: reliable.Transport(), rng: rand.New(rand.NewPCG(seed, 0)), lost: lost}}
		c := stream.New(transport)
		r, err := c.Consumer(t.Context(), stream.ConsumerOptions{ID: "copier", Topic: "events"})
		require.NoError(t, err)
		var p *stream.TransactionalProducer
		for p == nil {
			if p, err = c.TransactionalProducer(t.Context(), "copier", stream.TransactionOptions{Reads: r}); err != nil {
				require.ErrorIs(t, err, errLost)
			}
		}
		for tries := 0; r.Position() < all; tries++ {
			require.Less(t, tries, 1000)
			transport.produce, transport.commit = transport.rng.IntN(8) == 0, transport.rng.IntN(8) == 0
			records, err := r.Fetch(t.Context(), transport.rng.IntN(3)) // fetch some records before Transact; the transaction fetches more
			require.NoError(t, err)
			err = p.Transact(t.Context(), func(tx *stream.Transaction) error {
				more, err := r.Fetch(t.Context(), transport.rng.IntN(3))
				if err != nil {
					return err
				}
				records = append(records, more...)
				for _, rec := range records {
					if err := tx.Append(t.Context(), "copies", record.Record{Key: rec.Value, Value: rec.Value}); err != nil {
						return err
					}
				}
				return nil
			})
			if err != nil && !errors.Is(err, errLost) {
				require.ErrorContains(t, err, "the previous transaction did commit")
			}
		}
		got := map[string]int{}
		for partition := range out.Partitions() {
			last := -1
			for r, err := range out.Records(t.Context(), partition, 0) {
				require.NoError(t, err)
				var n int
				_, err := fmt.Sscan(string(r.Value), &n)
				require.NoError(t, err)
				assert.Greater(t, n, last, "in partition %d", partition)
				last = n
				got[string(r.Value)]++
			}
		}
		assert.Len(t, got, all, "seed %d", seed)
		for value, n := range got {
			assert.Equal(t, 1, n, "seed %d: %s", seed, value)
		}
		require.NoError(t, c.Close())
	}
	for _, what := range []string{
		"request to begin", "answer to begin", "request to add", "answer to add", "request to end true", "answer to end true",
		"request to end false", "answer to end false",
	} {
		assert.Positive(t, lost[what], "%s was never lost", what)
	}
}

func TestTransactionMisuse(t *testing.T) {
	c := openDirectory(t)
	_, err := c.CreateTopic(t.Context(), "events", 1, nil)
	require.NoError(t, err)
	p, err := c.TransactionalProducer(t.Context(), "one", stream.TransactionOptions{})
	require.NoError(t, err)
	var late *stream.Transaction
	require.NoError(t, p.Transact(t.Context(), func(tx *stream.Transaction) error { late = tx; return nil }))
	assert.ErrorContains(t, late.Append(t.Context(), "events", record.Record{Value: []byte("x")}), "has ended")
	err = p.Transact(t.Context(), func(tx *stream.Transaction) error {
		_ = tx.Append(t.Context(), "nothing", record.Record{Value: []byte("x")})
		return nil // Transact must still report the Append error
	})
	e, ok := errors.AsType[*failure.Error](err)
	require.True(t, ok, "%v", err)
	assert.Equal(t, failure.UnknownTopic, e.Code)
	assert.ErrorContains(t, p.Transact(t.Context(), nil), "needs a function")
	require.NoError(t, p.Transact(t.Context(), func(tx *stream.Transaction) error {
		return tx.Append(t.Context(), "events", record.Record{Value: []byte("x")})
	}))
	m, err := c.JoinGroup(t.Context(), "readers", stream.MemberOptions{Topics: []string{"events"}})
	require.NoError(t, err)
	_, err = m.Fetch(t.Context(), 1)
	require.NoError(t, err)
	assert.ErrorContains(t, m.Seek(stream.Partition{Topic: "events"}, -1), "is negative")
	for _, timeout := range []time.Duration{-time.Second, 24 * time.Hour} {
		_, err = c.TransactionalProducer(t.Context(), "two", stream.TransactionOptions{Timeout: timeout})
		e, ok = errors.AsType[*failure.Error](err)
		require.True(t, ok, "%v", err)
		assert.Equal(t, failure.BadRequest, e.Code, "%v", timeout)
	}
	for _, id := range []string{"", "my id!"} {
		_, err = c.TransactionalProducer(t.Context(), id, stream.TransactionOptions{})
		assert.ErrorContains(t, err, "transactional id")
	}
}

// A failed send aborts the transaction even if the callback ignores the error.
func TestIgnoredAppendErrorAbortsTransaction(t *testing.T) {
	reliable := openDirectory(t)
	transport := &scriptedTransport{
		lossyTransport: &lossyTransport{Transport: reliable.Transport(), rng: rand.New(rand.NewPCG(0, 0)), lost: map[string]int{}},
		produce:        true,
	}
	transport.lossless = true
	c := stream.New(transport)
	for _, name := range []string{"large", "small"} {
		_, err := c.CreateTopic(t.Context(), name, 1, nil)
		require.NoError(t, err)
	}
	p, err := c.TransactionalProducer(t.Context(), "one", stream.TransactionOptions{})
	require.NoError(t, err)
	write := func(tx *stream.Transaction) error {
		for range 3 { // two of these records exceed the batch size, which forces a send before the commit
			_ = tx.Append(t.Context(), "large", record.Record{Value: make([]byte, 300<<10)})
		}
		transport.produce = false
		_ = tx.Append(t.Context(), "small", record.Record{Value: []byte("x")})
		return nil
	}
	require.ErrorIs(t, p.Transact(t.Context(), write), errLost)
	require.NoError(t, p.Transact(t.Context(), write))
	for name, want := range map[string]int{"large": 3, "small": 1} {
		h, err := c.Topic(t.Context(), name)
		require.NoError(t, err)
		n := 0
		for _, err := range h.Records(t.Context(), 0, 0) {
			require.NoError(t, err)
			n++
		}
		assert.Equal(t, want, n, "%s", name)
	}
}

// slowEndTransport delays each commit and abort of a transaction by three seconds.
type slowEndTransport struct{ stream.Transport }

func (s slowEndTransport) EndTransaction(ctx context.Context, by stream.ProducerID, commit bool) (stream.ProducerID, error) {
	time.Sleep(3 * time.Second) // virtual time
	return s.Transport.EndTransaction(ctx, by, commit)
}

// Transact returns at its deadline even if the abort is slow. The next Transact and Close wait for that abort.
func TestTransactDeadlineWithSlowAbort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, err := engine.Open("data", engine.Options{FS: vfs.NewMem()})
		require.NoError(t, err)
		defer e.Close()
		h, err := e.CreateTopic(t.Context(), "events", 1, nil)
		require.NoError(t, err)
		c := stream.New(slowEndTransport{e.Transport()})
		p, err := c.TransactionalProducer(t.Context(), "one", stream.TransactionOptions{})
		require.NoError(t, err)
		timeOut := func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			began, large := time.Now(), record.Record{Key: []byte("aborted"), Value: make([]byte, 300<<10)}
			require.ErrorIs(t, p.Transact(ctx, func(tx *stream.Transaction) error {
				require.NoError(t, tx.Append(ctx, "events", large, large)) // exceeds the batch size, so the first record is sent
				<-ctx.Done()
				return ctx.Err()
			}), context.DeadlineExceeded)
			assert.Equal(t, time.Second, time.Since(began))
		}
		timeOut()
		require.NoError(t, p.Transact(t.Context(), func(tx *stream.Transaction) error {
			return tx.Append(t.Context(), "events", record.Record{Key: []byte("committed")})
		}))
		timeOut()
		require.NoError(t, c.Close())

		_, err = h.Append(t.Context(), record.Record{Key: []byte("after Close")})
		require.NoError(t, err)
		var keys []string
		for r, err := range h.Records(t.Context(), 0, 0) {
			require.NoError(t, err)
			keys = append(keys, string(r.Key))
		}
		assert.Equal(t, []string{"committed", "after Close"}, keys)
	})
}

// Both cases return failure.Fenced, but only a replaced producer must be closed.
func TestTransactAfterFenced(t *testing.T) {
	for _, open := range []func(*testing.T) *stream.Client{openDirectory, openBrokers} {
		synctest.Test(t, func(t *testing.T) {
			c := open(t)
			createFlights(t, c, 1)
			opt := stream.TransactionOptions{Timeout: 5 * time.Second}
			p, err := c.TransactionalProducer(t.Context(), "id", opt)
			require.NoError(t, err)

			transact := func(pause time.Duration) error {
				return p.Transact(t.Context(), func(tx *stream.Transaction) error {
					defer time.Sleep(pause)
					large := record.Record{Value: make([]byte, 600<<10)} // too much to buffer
					return errors.Join(tx.Append(t.Context(), "flights", large),
						tx.Append(t.Context(), "flights", large))
				})
			}
			require.ErrorIs(t, transact(time.Minute), failure.Fenced)
			require.NoError(t, transact(0))

			_, err = c.TransactionalProducer(t.Context(), "id", opt)
			require.NoError(t, err)
			require.ErrorIs(t, transact(0), failure.Fenced)
			require.ErrorIs(t, transact(0), failure.Fenced)
		})
	}
}
