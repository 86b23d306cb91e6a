package stream_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/consumer"
	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
)

var readerKinds = []string{"consumer", "member"}

// anyReader reads partition 0 of the topic "t" for the group "g".
type anyReader struct {
	stream.Reader
	Commit func(context.Context) error
	Close  func() error
	seek   func(int64) error
	fetch  func(wait time.Duration, n int) ([]record.Record, error)
}

func (r *rig) openReader(t *testing.T, kind string, reset stream.Reset) anyReader {
	if kind == "consumer" {
		c, err := r.Consumer(t.Context(), stream.ConsumerOptions{ID: "g", Topic: "t", Reset: reset})
		require.NoError(t, err)
		fetch := func(wait time.Duration, n int) ([]record.Record, error) {
			ctx, cancel := context.WithTimeout(t.Context(), wait)
			defer cancel()
			return c.FetchWait(ctx, n)
		}
		return anyReader{c, c.Commit, c.Close, c.SeekTo, fetch}
	}

	m := r.member(t, stream.MemberOptions{Reset: reset})
	seek := func(offset int64) error { return m.Seek(tableInput, offset) }
	fetch := func(wait time.Duration, n int) (records []record.Record, err error) {
		ctx, cancel := context.WithTimeout(t.Context(), wait)
		defer cancel()
		got, err := m.Fetch(ctx, n)
		for _, d := range got {
			records = append(records, d.Record)
		}
		return records, err
	}
	return anyReader{m, m.Commit, m.Close, seek, fetch}
}

// next returns the next record.
func (r anyReader) next(t *testing.T) record.Record {
	for {
		got, err := r.fetch(time.Minute, 1)
		if !errors.Is(err, failure.UnknownTopic) { // from the moment without a topic
			require.NoError(t, err)
			return got[0]
		}
	}
}

// eachReader runs test on each transport. The topic "t" has ten records, and "g" has committed 5.
func eachReader(t *testing.T, test func(t *testing.T, r *rig, kind string)) {
	t.Parallel()
	for _, kind := range readerKinds {
		t.Run(kind, func(t *testing.T) {
			eachTransport(t, func(t *testing.T, r *rig) {
				r.open(t, 0)
				r.appendNumbered(t, 0, 10)
				require.NoError(t, r.SetOffsets(t.Context(), "g", map[stream.Partition]int64{tableInput: 5}))
				test(t, r, kind)
			})
		})
	}
}

func (r *rig) appendNumbered(t *testing.T, from, to int) {
	require.NoError(t, errOf(r.handle.AppendTo(t.Context(), 0, numberedRange(from, to)...)))
}

// recreate replaces "t" with a topic of the records numbered 100 to 119.
func (r *rig) recreate(t *testing.T) {
	require.NoError(t, r.DeleteTopic(t.Context(), "t"))
	var err error
	r.handle, err = r.CreateTopic(t.Context(), "t", 1, nil)
	require.NoError(t, err)
	r.appendNumbered(t, 100, 120)
}

func (r *rig) committedOffset(t *testing.T) int64 {
	offset, ok, err := r.Committed(t.Context(), "g", "t", 0)
	require.NoError(t, err)
	if !ok {
		return -1
	}
	return offset
}

func TestResetToLatestIsCommitted(t *testing.T) {
	eachReader(t, func(t *testing.T, r *rig, kind string) {
		require.NoError(t, errOf(r.DeleteRecords(t.Context(), "t", 0, 7)))
		first := r.openReader(t, kind, stream.ResetToLatest)
		for deadline := time.Now().Add(time.Minute); r.committedOffset(t) != 10; {
			require.ErrorIs(t, errOf(first.fetch(100*time.Millisecond, 1)), context.DeadlineExceeded)
			require.True(t, time.Now().Before(deadline), "the reset was not committed")
		}
		require.NoError(t, first.Close())

		r.appendNumbered(t, 10, 15)
		require.EqualValues(t, 10, r.openReader(t, kind, stream.ResetToLatest).next(t).Offset)
	})
}

func TestResetDoesNotCommitHeldRecords(t *testing.T) {
	for _, kind := range readerKinds {
		synctest.Test(t, func(t *testing.T) {
			r := newRewindRig(t, 1)
			reader := r.openReader(t, kind, stream.ResetToLatest)
			require.NoError(t, errOf(reader.fetch(time.Minute, 5)))

			r.appendNumbered(t, 10, 12)
			synctest.Wait() // a member prefetches these, and then the next two
			r.appendNumbered(t, 12, 14)
			require.NoError(t, errOf(r.DeleteRecords(t.Context(), "t", 0, 13)))
			for errOf(reader.fetch(time.Minute, 5)) == nil {
				continue
			}

			require.EqualValues(t, 5, r.committedOffset(t), kind)
			require.NoError(t, reader.Commit(t.Context()))
			require.EqualValues(t, 14, r.committedOffset(t), kind)
		})
	}
}

func TestSeekBelowTheLogStartReadsTheRest(t *testing.T) {
	eachReader(t, func(t *testing.T, r *rig, kind string) {
		require.NoError(t, errOf(r.DeleteRecords(t.Context(), "t", 0, 3)))
		reader := r.openReader(t, kind, stream.ResetToLatest)
		require.NoError(t, reader.seek(0))
		require.EqualValues(t, 3, reader.next(t).Offset)
	})
}

func TestTransactionCommitsASeekPastAGap(t *testing.T) {
	for _, kind := range readerKinds {
		synctest.Test(t, func(t *testing.T) {
			r := newRewindRig(t, 1)
			require.NoError(t, errOf(r.DeleteRecords(t.Context(), "t", 0, 7)))
			reader := r.openReader(t, kind, stream.ResetError)
			p := r.transactional(t, reader.Reader)

			require.NoError(t, p.Transact(t.Context(), func(*stream.Transaction) error {
				var gap *stream.OutOfRangeError
				require.ErrorAs(t, errOf(reader.fetch(time.Minute, 1)), &gap)
				return reader.seek(gap.After)
			}))
			require.EqualValues(t, 10, r.committedOffset(t), kind)
		})
	}
}

func TestSeekOutsideATransactionSeesTheCurrentEnd(t *testing.T) {
	for _, kind := range readerKinds {
		synctest.Test(t, func(t *testing.T) {
			r := newRewindRig(t, 1)
			require.NoError(t, errOf(r.DeleteRecords(t.Context(), "t", 0, 7)))
			reader := r.openReader(t, kind, stream.ResetError)
			p := r.transactional(t, reader.Reader)

			for end := 10; end < 13; end++ {
				var gap *stream.OutOfRangeError
				require.ErrorAs(t, errOf(reader.fetch(time.Minute, 1)), &gap)
				require.EqualValues(t, end, gap.After, kind)

				failTransaction(t, p)
				r.appendNumbered(t, end, end+1)
				require.NoError(t, reader.seek(5))
			}
		})
	}
}

func TestReaderThatHasNotFetchedReadsARecreatedTopic(t *testing.T) {
	eachReader(t, func(t *testing.T, r *rig, kind string) {
		require.NoError(t, r.SetOffsets(t.Context(), "g", map[stream.Partition]int64{tableInput: 10}))
		reader := r.openReader(t, kind, stream.ResetToLatest)
		r.recreate(t)
		require.Equal(t, "0100", string(reader.next(t).Value))

		// Without a commit, the topic would be new to the group, and a restart would skip it.
		require.NoError(t, reader.Close())
		require.Equal(t, "0100", string(r.openReader(t, kind, stream.ResetToLatest).next(t).Value))
	})
}

func TestLateCommitIsRefused(t *testing.T) {
	eachReader(t, func(t *testing.T, r *rig, kind string) {
		require.NoError(t, errOf(r.CreateTopic(t.Context(), "out", 1, nil)))
		reader := r.openReader(t, kind, stream.ResetError)
		p := r.transactional(t, reader.Reader)
		reader.next(t)
		r.recreate(t)

		require.ErrorIs(t, reader.Commit(t.Context()), failure.Rejoin)
		require.ErrorIs(t, p.Transact(t.Context(), func(tx *stream.Transaction) error {
			return tx.Append(t.Context(), "out", record.Record{})
		}), failure.Rejoin)
		require.EqualValues(t, -1, r.committedOffset(t))

		require.Equal(t, "0100", string(reader.next(t).Value))
		require.NoError(t, reader.Commit(t.Context()))
		require.EqualValues(t, 1, r.committedOffset(t))
	})
}

func TestLateCommitToAStoreIsRefused(t *testing.T) {
	eachTransport(t, func(t *testing.T, r *rig) {
		r.open(t, 0)
		r.appendNumbered(t, 0, 10)
		store := consumer.NewFileStore(nil, t.TempDir())
		c, err := r.Consumer(t.Context(), stream.ConsumerOptions{ID: "g", Topic: "t", Store: store})
		require.NoError(t, err)
		require.NoError(t, errOf(c.FetchWait(t.Context(), 5)))

		r.recreate(t)
		require.ErrorIs(t, c.Commit(t.Context()), failure.Rejoin)
	})
}

func TestAdviceForAGapInsideATransaction(t *testing.T) {
	eachReader(t, func(t *testing.T, r *rig, kind string) {
		ctx := t.Context()
		require.NoError(t, errOf(r.DeleteRecords(ctx, "t", 0, 7)))
		reader := r.openReader(t, kind, stream.ResetError)
		defer reader.Close()
		p, err := r.TransactionalProducer(ctx, "x", stream.TransactionOptions{Reads: reader.Reader})
		require.NoError(t, err)

		require.NoError(t, p.Transact(ctx, func(*stream.Transaction) error {
			require.ErrorContains(t, errOf(reader.fetch(time.Minute, 1)), "seek to 7 and fetch again in the same call")
			require.NoError(t, reader.seek(7))
			require.EqualValues(t, 7, reader.next(t).Offset)
			return nil
		}))
		require.Eventually(t, func() bool { return r.committedOffset(t) == 8 }, time.Minute, time.Millisecond)
	})
}
