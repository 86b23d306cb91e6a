package streamtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
)

var errRefused = errors.New("the test refused to commit this transaction")

// countValues returns how often each value occurs in the topic.
func countValues(t *testing.T, h *stream.TopicHandle) map[string]int {
	t.Helper()
	out := map[string]int{}
	for p := range h.Partitions() {
		for r, err := range h.Records(t.Context(), p, 0) {
			require.NoError(t, err)
			out[string(r.Value)]++
		}
	}
	return out
}

// awaitValues waits until the topic contains exactly want. On Kafka, commits become visible after a short delay.
func (s *suite) awaitValues(t *testing.T, h *stream.TopicHandle, want map[string]int) {
	t.Helper()
	got := countValues(t, h)
	for end := time.Now().Add(10 * time.Second); !s.traits.SeenAtOnce && !maps.Equal(got, want) && time.Now().Before(end); got = countValues(t, h) {
		time.Sleep(time.Millisecond)
	}
	assert.Equal(t, want, got)
}

// billEvents returns a function to run in a transaction. The function fetches records with fetchFn, copies them to the
// topic "invoices", and passes the record count to resultFn. A test aborts the transaction by returning an error from
// resultFn.
func billEvents(
	ctx context.Context, fetchFn func(ctx context.Context) ([]record.Record, error), resultFn func(n int) error,
) func(tx *stream.Transaction) error {
	return func(tx *stream.Transaction) error {
		records, err := fetchFn(ctx)
		if err != nil {
			return err
		}
		for _, r := range records {
			if err := tx.Append(ctx, "invoices", record.Record{Key: r.Value, Value: r.Value}); err != nil {
				return err
			}
		}
		return resultFn(len(records))
	}
}

func succeed(int) error { return nil }

// transactionAtomicity checks that records and offsets commit atomically across partitions, and that a restarted
// producer resumes at the committed offsets.
func (s *suite) transactionAtomicity(t *testing.T) {
	c := s.open(t)
	createEvents(t, c, 10)
	h, err := c.CreateTopic(t.Context(), "invoices", 3, nil)
	require.NoError(t, err)
	r := newConsumer(t, c, stream.ResetError)
	p, err := c.TransactionalProducer(t.Context(), "billing", stream.TransactionOptions{Reads: r})
	require.NoError(t, err)
	read := func(ctx context.Context) ([]record.Record, error) { return r.Fetch(ctx, 3) }

	require.NoError(t, p.Transact(t.Context(), billEvents(t.Context(), read, succeed)))
	want := map[string]int{"0": 1, "1": 1, "2": 1}
	s.awaitValues(t, h, want)
	offset, _ := r.Committed()
	assert.EqualValues(t, 3, offset)

	// Abort twice, and check that each attempt receives the same three input records.
	for range 2 {
		err = p.Transact(t.Context(), billEvents(t.Context(), read, func(n int) error { assert.Equal(t, 3, n); return errRefused }))
		require.ErrorIs(t, err, errRefused)
		s.awaitValues(t, h, want)
		assert.EqualValues(t, 3, r.Position())
	}
	assert.Panics(t, func() {
		_ = p.Transact(t.Context(), billEvents(t.Context(), read, func(int) error { panic("a fault") }))
	})
	require.NoError(t, p.Transact(t.Context(), billEvents(t.Context(), read, succeed)))
	require.NoError(t, p.Transact(t.Context(), func(*stream.Transaction) error { return nil }), "empty transaction")

	// A second producer fences the first in mid-transaction and resumes at the committed offset.
	again := newConsumer(t, c, stream.ResetError)
	var next *stream.TransactionalProducer
	err = p.Transact(t.Context(), billEvents(t.Context(), read, func(int) error {
		next, err = c.TransactionalProducer(t.Context(), "billing", stream.TransactionOptions{Reads: again})
		return err
	}))
	var e *failure.Error
	require.ErrorAs(t, err, &e)
	assert.Equal(t, failure.Fenced, e.Code, "%v", err)
	err = p.Transact(t.Context(), billEvents(t.Context(), read, succeed))
	require.ErrorAs(t, err, &e)
	assert.Equal(t, failure.Fenced, e.Code, "fencing is permanent")
	assert.EqualValues(t, 6, again.Position())
	require.NoError(t,
		next.Transact(t.Context(), billEvents(t.Context(), func(ctx context.Context) ([]record.Record, error) { return again.Fetch(ctx, 100) }, succeed)))
	for i := range 10 {
		want[fmt.Sprint(i)] = 1
	}
	s.awaitValues(t, h, want)
	require.NoError(t, next.Close())
	assert.ErrorIs(t, next.Transact(t.Context(), billEvents(t.Context(), read, succeed)), stream.ErrClosed)
}

// exactlyOnce checks that each event gets exactly one invoice while members join, leave and abort transactions.
func (s *suite) exactlyOnce(t *testing.T) {
	c := s.open(t)
	in, err := c.CreateTopic(t.Context(), "events", 4, nil)
	require.NoError(t, err)
	out, err := c.CreateTopic(t.Context(), "invoices", 3, nil)
	require.NoError(t, err)
	const all = 100
	for p := range 4 {
		var some []record.Record
		for i := range all / 4 {
			some = append(some, record.Record{Value: fmt.Appendf(nil, "%d-%d", p, i)})
		}
		for len(some) > 0 { // append the records in batches of five
			_, err := in.AppendTo(t.Context(), p, some[:5]...)
			require.NoError(t, err)
			some = some[5:]
		}
	}
	session := 6 * time.Second
	if s.traits.ShortSessions {
		session = time.Second
	}
	ctx, done := context.WithTimeout(t.Context(), time.Minute)
	defer done()
	work := func(id string, limit int) {
		m, err := c.JoinGroup(ctx, "billers", stream.MemberOptions{Topics: []string{"events"}, SessionTimeout: session})
		if ctx.Err() != nil {
			return
		}
		if !assert.NoError(t, err) {
			return
		}
		defer m.Close()
		p, err := c.TransactionalProducer(ctx, id, stream.TransactionOptions{Reads: m})
		if ctx.Err() != nil || !assert.NoError(t, err) {
			return
		}
		read := func(ctx context.Context) ([]record.Record, error) {
			delivered, err := m.Fetch(ctx, 7)
			var out []record.Record
			for _, d := range delivered {
				out = append(out, d.Record)
			}
			return out, err
		}
		for i := 0; i < limit && ctx.Err() == nil; i++ {
			outcome := succeed
			if i%5 == 1 {
				outcome = func(int) error { return errRefused }
			}
			err := p.Transact(ctx, billEvents(ctx, read, outcome))
			if e, ok := errors.AsType[*failure.Error](err); ctx.Err() == nil && err != nil && !errors.Is(err, errRefused) {
				assert.True(t, ok && (e.Code == failure.Rejoin || e.Code == failure.UnknownMember), "%v", err)
			}
		}
	}
	var workers sync.WaitGroup
	workers.Go(func() { work("one", 1000) })
	workers.Go(func() { work("two", 12); work("three", 1000) })
	got := map[string]int{}
	for ctx.Err() == nil && len(got) < all {
		got = countValues(t, out)
		time.Sleep(10 * time.Millisecond)
	}
	done()
	workers.Wait()
	got = countValues(t, out)
	assert.Len(t, got, all)
	for value, n := range got {
		assert.Equal(t, 1, n, "%s", value)
	}
}

// openReader returns a Consumer or a Member of the topic "events", and a function that fetches one record with it.
func openReader(t *testing.T, c *stream.Client, kind string) (stream.Reader, func() record.Record) {
	if kind == "consumer" {
		r := newConsumer(t, c, stream.ResetError)
		return r, func() record.Record {
			records, err := r.FetchWait(t.Context(), 1)
			require.NoError(t, err)
			return records[0]
		}
	}
	m, err := c.JoinGroup(t.Context(), "worker", stream.MemberOptions{Topics: []string{"events"}})
	require.NoError(t, err)
	return m, func() record.Record {
		records, err := m.Fetch(t.Context(), 1)
		require.NoError(t, err)
		return records[0].Record
	}
}

// fetchBeforeTransact checks that a transaction also commits the offsets of records that were fetched before it began.
func (s *suite) fetchBeforeTransact(t *testing.T) {
	for _, kind := range []string{"consumer", "member"} {
		s.run(t, kind, func(t *testing.T) {
			c, ctx := s.open(t), t.Context()
			createEvents(t, c, 4)
			out, err := c.CreateTopic(ctx, "invoices", 1, nil)
			require.NoError(t, err)
			reader, next := openReader(t, c, kind)
			early := next()
			p, err := c.TransactionalProducer(ctx, "billing", stream.TransactionOptions{Reads: reader})
			require.NoError(t, err)
			write := func(outcome error, records ...record.Record) error {
				return p.Transact(ctx, func(tx *stream.Transaction) error {
					return errors.Join(tx.Append(ctx, "invoices", records...), outcome)
				})
			}
			require.ErrorContains(t, write(nil, early), "call Fetch again", "a new producer rewinds the reader")
			require.NoError(t, write(nil, next(), next()))
			aborted := next()
			require.ErrorIs(t, write(errRefused, aborted), errRefused)
			require.ErrorContains(t, write(nil, aborted), "call Fetch again")
			require.NoError(t, write(nil, next(), next()))
			s.awaitValues(t, out, map[string]int{"0": 1, "1": 1, "2": 1, "3": 1})
			require.Eventually(t, func() bool {
				offset, _, err := c.Committed(ctx, "worker", "events", 0)
				return err == nil && offset == 4
			}, 20*time.Second, time.Millisecond)
		})
	}
}
