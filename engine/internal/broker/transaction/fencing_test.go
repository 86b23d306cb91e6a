package transaction_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/transaction"
)

func TestEndAndBump(t *testing.T) {
	const current, previous, commit, abort = 5, 4, true, false
	for _, c := range []struct {
		state  transaction.State
		epoch  int16
		commit bool
		next   transaction.State // expected state, with a bumped epoch; empty if nothing should change
		err    error
	}{
		{transaction.Ongoing, current, commit, transaction.PrepareCommit, nil},
		{transaction.Ongoing, current, abort, transaction.PrepareAbort, nil},
		{transaction.Ongoing, previous, commit, "", transaction.ErrFenced},
		{transaction.Ongoing, previous, abort, "", transaction.ErrFenced},
		{transaction.PrepareCommit, previous, commit, "", transaction.ErrBusy},
		{transaction.PrepareCommit, current, abort, "", transaction.ErrBusy},
		{transaction.CompleteCommit, previous, commit, "", nil},
		{transaction.CompleteCommit, previous, abort, "", transaction.ErrState},
		{transaction.CompleteCommit, previous - 1, commit, "", transaction.ErrFenced},
		{transaction.CompleteCommit, current, abort, transaction.PrepareAbort, nil},
		{transaction.CompleteAbort, previous, abort, "", nil},
		{transaction.CompleteAbort, previous, commit, "", transaction.ErrFenced},
		{transaction.CompleteAbort, current, commit, "", transaction.ErrState},
		{transaction.Empty, current, abort, transaction.PrepareAbort, nil},
		{transaction.Empty, current, commit, "", transaction.ErrState},
	} {
		want := transaction.Transaction{State: c.state, Producer: transaction.Producer{Epoch: current}, Before: transaction.Producer{Epoch: previous}}
		got, err := want.EndAndBump(time.Time{}, transaction.Producer{Epoch: c.epoch}, c.commit, 99)
		if c.next != "" {
			want.State, want.Producer.Epoch, want.Before.Epoch = c.next, current+1, current
		}
		assert.Equal(t, c.err, err, "%+v", c)
		assert.Equal(t, want, got, "%+v", c)
	}
}

func TestExhaustedEpochsYieldANewProducerID(t *testing.T) {
	var now time.Time
	p := transaction.Producer{ID: 7, Epoch: math.MaxInt16 - 1}
	x, err := transaction.Transaction{State: transaction.Ongoing, Producer: p}.EndAndBump(now, p, true, 8)
	require.ErrorIs(t, err, transaction.ErrBusy)
	assert.Equal(t, transaction.Producer{ID: 7, Epoch: math.MaxInt16}, x.Producer, "the markers carry the old id")
	x = x.Finish(now)

	recovered, err := x.Init(now, p, 8, time.Minute, time.Minute)
	require.NoError(t, err)
	assert.Equal(t, transaction.Producer{ID: 8}, recovered.Producer)
	for _, fresh := range []int64{8, 9} { // the second call is a retry, and must return the same producer id
		x, err = x.EndAndBump(now, p, true, fresh)
		require.NoError(t, err)
		assert.Equal(t, transaction.Producer{ID: 8}, x.Producer)
	}
}

// A replaced producer is fenced at every step of its successor's start, whether or not it had a transaction open.
func TestReplacedProducerStaysFenced(t *testing.T) {
	old, partitions := producer(0), []transaction.Partition{flights(0)}
	requireFenced := func(x transaction.Transaction) {
		t.Helper()
		_, err := x.Init(start, old, 99, time.Minute, maxTimeout)
		require.ErrorIs(t, err, transaction.ErrFenced, "%+v", x)
		_, err = x.EndAndBump(start, old, false, 99)
		require.ErrorIs(t, err, transaction.ErrFenced, "%+v", x)
		require.ErrorIs(t, x.Covers(old, flights(0)), transaction.ErrFenced, "%+v", x)
		require.ErrorIs(t, x.CoversGroup(old, "g"), transaction.ErrFenced, "%+v", x)
	}
	for _, open := range []bool{false, true} {
		x := initialized(t)
		var err error
		if open {
			x, err = x.Add(start, old, partitions)
			require.NoError(t, err)
			x, err = x.Init(start, nobody, 99, time.Minute, maxTimeout)
			require.ErrorIs(t, err, transaction.ErrBusy)
			requireFenced(x)
			x = x.Finish(start)
			requireFenced(x)
		}
		x, err = x.Init(start, nobody, 99, time.Minute, maxTimeout)
		require.NoError(t, err)
		requireFenced(x)
		x, err = x.Add(start, x.Producer, partitions, "g")
		require.NoError(t, err)
		requireFenced(x)
	}
}
