package stream_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/stream"
)

func TestCommitBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRewindRig(t, 1)
		m, err := r.JoinGroup(t.Context(), "g", stream.MemberOptions{Topics: []string{"t"}})
		require.NoError(t, err)
		require.NoError(t, errOf(m.Fetch(t.Context(), 100)))

		p, unassigned := stream.Partition{Topic: "t"}, stream.Partition{Topic: "other"}
		commitBefore := func(offset int64) int64 {
			require.NoError(t, m.CommitBefore(t.Context(), map[stream.Partition]int64{p: offset, unassigned: 0}))
			committed, err := r.Transport().Committed(t.Context(), "g")
			require.NoError(t, err)
			return committed[p]
		}

		assert.EqualValues(t, 5, commitBefore(2), "another member has committed up to 5")
		assert.EqualValues(t, 7, commitBefore(7))
		assert.EqualValues(t, 8, commitBefore(8))
		assert.EqualValues(t, 10, commitBefore(99))
		assert.EqualValues(t, 10, commitBefore(8), "everything is committed")
	})
}

// lateCommits calls a function before it sends each commit.
type lateCommits struct {
	stream.Transport
	before func()
}

func (l *lateCommits) Commit(ctx context.Context, group string, m stream.Membership, at stream.Positions) error {
	l.before()
	return l.Transport.Commit(ctx, group, m, at)
}

func TestCommitThatCloseOvertakesSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := openDirectory(t)
		flights, err := log.CreateTopic(t.Context(), "flights", 1, nil)
		require.NoError(t, err)
		_, err = flights.Append(t.Context(), record.Record{Value: []byte("DTW")})
		require.NoError(t, err)

		transport := &lateCommits{Transport: log.Transport(), before: func() {}}
		c := stream.New(transport)
		defer c.Close()
		m, err := c.JoinGroup(t.Context(), "g", stream.MemberOptions{Topics: []string{"flights"}})
		require.NoError(t, err)
		_, err = m.Fetch(t.Context(), 1)
		require.NoError(t, err)

		transport.before = func() { assert.NoError(t, m.Close()) }
		assert.ErrorIs(t, m.Commit(t.Context()), stream.ErrClosed)
	})
}
