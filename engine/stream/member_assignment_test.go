package stream_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/stream"
)

func TestResetToLatestReadsAnAddedPartition(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]bool{"running": false, "stopped": true} {
		t.Run(name, func(t *testing.T) {
			eachTransport(t, func(t *testing.T, r *rig) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				r.open(t, 0)
				r.appendNumbered(t, 0, 10)
				opt := stream.MemberOptions{Reset: stream.ResetToLatest, SessionTimeout: 6 * time.Second}
				m := r.member(t, opt)
				if restart {
					require.NoError(t, m.Close())
				}

				require.NoError(t, r.AlterTopic(ctx, "t", stream.TopicChange{Partitions: 2}))
				require.NoError(t, errOf(r.handle.AppendTo(ctx, 1, numberedRange(10, 15)...)))
				if restart {
					m = r.member(t, opt)
				}

				got, err := m.Fetch(ctx, 1)
				require.NoError(t, err)
				require.Equal(t, "0010", string(got[0].Value))
			})
		})
	}
}

// leaveOpen begins a transaction with offset 8 for the group "g", as a killed run would leave it.
func leaveOpen(t *testing.T, log stream.Transport) stream.ProducerID {
	ctx := t.Context()
	killed, err := log.BeginProducer(ctx, stream.ProducerID{Transactional: "p", ID: -1, Epoch: -1}, time.Minute)
	require.NoError(t, err)
	require.NoError(t, log.AddToTransaction(ctx, killed, nil, "g"))

	offsets := map[stream.Partition]int64{tableInput: 8}
	require.NoError(t, log.CommitInTransaction(ctx, killed, "g", stream.Membership{}, stream.Positions{Offsets: offsets}))
	return killed
}

func TestRestartAbortsItsOpenTransaction(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, r *rig) {
		r.open(t, 0)
		r.appendNumbered(t, 0, 10)
		leaveOpen(t, r.Transport())

		began := time.Now()
		reader := r.openReader(t, "member", stream.ResetError)
		require.Empty(t, reader.Reader.(*stream.Member).Assignment())
		r.transactional(t, reader.Reader)
		require.EqualValues(t, 0, reader.next(t).Offset)
		if r.virtual {
			require.Less(t, time.Since(began), 2*time.Second)
		}
	})
}

func TestMemberStartsFromTheDecidedOffset(t *testing.T) {
	for _, c := range []struct {
		commitAfter time.Duration // the transaction times out after a minute
		assigned    int           // when JoinGroup returns
		first       int64
	}{{300 * time.Millisecond, 1, 8}, {30 * time.Second, 0, 8}, {time.Hour, 0, 5}} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			r := newRewindRig(t, 1)
			other := leaveOpen(t, r.transport)
			commit := time.AfterFunc(c.commitAfter, func() { _, _ = r.transport.EndTransaction(ctx, other, true) })
			defer commit.Stop()

			m := r.member(t, stream.MemberOptions{})
			require.Len(t, m.Assignment(), c.assigned)
			id := m.ID()
			p, err := r.TransactionalProducer(ctx, "second", stream.TransactionOptions{Reads: m})
			require.NoError(t, err)

			got, err := m.Fetch(ctx, 1)
			require.NoError(t, err)
			require.Equal(t, c.first, got[0].Offset)
			require.NoError(t, p.Transact(ctx, func(tx *stream.Transaction) error {
				return tx.Append(ctx, "out", record.Record{})
			}))
			require.Equal(t, id, m.ID(), "the session did not expire")
		})
	}
}
