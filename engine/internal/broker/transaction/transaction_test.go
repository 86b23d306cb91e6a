package transaction_test

import (
	"encoding/json"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/transaction"
)

var (
	start  = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	nobody = transaction.Nobody
)

const (
	fresh      = 7 // an unused producer id
	maxTimeout = 15 * time.Minute
)

func producer(epoch int16) transaction.Producer { return transaction.Producer{ID: fresh, Epoch: epoch} }

// initialized returns the state after a new producer's Init.
func initialized(t *testing.T) transaction.Transaction {
	x, err := transaction.Transaction{}.Init(start, nobody, fresh, time.Minute, maxTimeout)
	require.NoError(t, err)
	require.Equal(t, producer(0), x.Producer)
	return x
}

func TestLifecycle(t *testing.T) {
	for _, commit := range []bool{true, false} {
		x := initialized(t)
		assert.ErrorIs(t, x.Covers(x.Producer, flights(0)), transaction.ErrState)
		x, err := x.Add(start, x.Producer, []transaction.Partition{flights(1), flights(0)})
		require.NoError(t, err)
		x, err = x.Add(start, x.Producer, nil, "g")
		require.NoError(t, err)
		assert.Equal(t, []transaction.Partition{flights(0), flights(1)}, x.Partitions)
		again, err := x.Add(start.Add(time.Second), x.Producer, []transaction.Partition{flights(1)}, "g")
		require.NoError(t, err)
		assert.False(t, x.Changes(again), "nothing is to be stored")
		assert.NoError(t, x.Covers(x.Producer, flights(0)))
		assert.ErrorIs(t, x.Covers(x.Producer, flights(2)), transaction.ErrState)
		assert.NoError(t, x.CoversGroup(x.Producer, "g"))
		assert.ErrorIs(t, x.CoversGroup(x.Producer, "h"), transaction.ErrState)

		x, err = x.End(start, x.Producer, commit)
		require.NoError(t, err)
		_, err = x.End(start, x.Producer, commit)
		assert.ErrorIs(t, err, transaction.ErrBusy, "a retry while markers are being written")
		_, err = x.End(start, x.Producer, !commit)
		assert.ErrorIs(t, err, transaction.ErrState)
		_, err = x.Add(start, x.Producer, []transaction.Partition{flights(0)})
		assert.ErrorIs(t, err, transaction.ErrBusy)
		assert.ErrorIs(t, x.Covers(x.Producer, flights(0)), transaction.ErrBusy)

		x = x.Finish(start)
		_, err = x.End(start, x.Producer, commit)
		assert.NoError(t, err)
		_, err = x.End(start, x.Producer, !commit)
		assert.ErrorIs(t, err, transaction.ErrState)
		next, err := x.Add(start, x.Producer, []transaction.Partition{flights(2)})
		require.NoError(t, err)
		assert.Equal(t, []transaction.Partition{flights(2)}, next.Partitions)
		assert.Equal(t, x.Number+1, next.Number)
	}
}

func flights(i int) transaction.Partition { return transaction.Partition{Topic: "flights", ID: i} }

// A new producer with the same transactional id aborts the open transaction and fences the old producer.
func TestNewProducerFencesOld(t *testing.T) {
	x, err := initialized(t).Add(start, producer(0), []transaction.Partition{flights(0)})
	require.NoError(t, err)
	x, err = x.Init(start, nobody, 99, time.Minute, maxTimeout)
	require.ErrorIs(t, err, transaction.ErrBusy)
	require.Equal(t, transaction.PrepareAbort, x.State)
	_, err = x.Init(start, nobody, 99, time.Minute, maxTimeout)
	require.ErrorIs(t, err, transaction.ErrBusy)
	_, err = x.End(start, producer(0), true)
	assert.ErrorIs(t, err, transaction.ErrFenced)
	x, err = x.Finish(start).Init(start, nobody, 99, time.Minute, maxTimeout)
	require.NoError(t, err)
	assert.Equal(t, producer(2), x.Producer)
	_, err = x.Init(start, producer(0), 99, time.Minute, maxTimeout)
	assert.ErrorIs(t, err, transaction.ErrFenced, "the old producer is a zombie")
	_, err = x.Add(start, transaction.Producer{ID: 99}, nil)
	assert.ErrorIs(t, err, transaction.ErrUnknownProducer)
}

// After its transaction times out, a producer recovers by calling Init, which gives it the next epoch. Repeating that
// call is safe.
func TestAfterATimeout(t *testing.T) {
	x, err := initialized(t).Add(start, producer(0), []transaction.Partition{flights(0)})
	require.NoError(t, err)
	assert.Equal(t, start.Add(time.Minute), x.Deadline())
	assert.False(t, x.Changes(x.Expire(start.Add(59*time.Second))))
	x = x.Expire(start.Add(time.Minute))
	assert.Equal(t, transaction.PrepareAbort, x.State)
	assert.True(t, x.Deadline().IsZero())
	x = x.Finish(start)
	x, err = x.Init(start, producer(0), 99, time.Minute, maxTimeout)
	require.NoError(t, err)
	assert.Equal(t, producer(1), x.Producer)
	next, err := x.Init(start, producer(1), 99, time.Minute, maxTimeout)
	require.NoError(t, err)
	assert.Equal(t, producer(2), next.Producer)
	again, err := next.Init(start, producer(1), 99, time.Minute, maxTimeout)
	require.NoError(t, err)
	assert.False(t, next.Changes(again))
}

// A second InitProducerId from the same producer aborts its open transaction and bumps its epoch. Retries of that
// request are accepted until the producer starts its next transaction.
func TestInitAbortsOwnTransaction(t *testing.T) {
	x, err := initialized(t).Add(start, producer(0), []transaction.Partition{flights(0)})
	require.NoError(t, err)
	x, err = x.Init(start, producer(0), 99, time.Minute, maxTimeout)
	require.ErrorIs(t, err, transaction.ErrBusy)
	require.Equal(t, transaction.PrepareAbort, x.State)
	x, err = x.Finish(start).Init(start, producer(0), 99, time.Minute, maxTimeout)
	require.NoError(t, err)
	assert.Equal(t, producer(1), x.Producer)
	x, err = x.Add(start, producer(1), []transaction.Partition{flights(0)})
	require.NoError(t, err)
	late, err := x.Init(start, producer(0), 99, time.Minute, maxTimeout)
	assert.ErrorIs(t, err, transaction.ErrFenced)
	assert.False(t, x.Changes(late))
}

func TestInvalidTimeouts(t *testing.T) {
	for _, timeout := range []time.Duration{0, -1, maxTimeout + 1} {
		_, err := transaction.Transaction{}.Init(start, nobody, fresh, timeout, maxTimeout)
		assert.EqualError(t, err, "transaction: invalid timeout "+timeout.String()+": must be more than 0 and at most 15m0s")
	}
}

// No id and epoch pair is issued twice, and the state survives a JSON round trip.
func TestProducerEpochsAreUnique(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	var x transaction.Transaction
	now, last := start, int64(100)
	given := map[transaction.Producer]bool{}
	for range 500_000 {
		now = now.Add(time.Second)
		next, err := x, error(nil)
		switch rng.IntN(5) {
		case 0:
			last++
			if next, err = x.Init(now, nobody, last, time.Minute, maxTimeout); err == nil {
				require.False(t, given[next.Producer], "%v is given twice", next.Producer)
				given[next.Producer] = true
			}
		case 1:
			next, err = x.Add(now, x.Producer, []transaction.Partition{flights(rng.IntN(3))})
		case 2:
			next, err = x.End(now, x.Producer, rng.IntN(2) == 0)
		case 3:
			next = x.Finish(now)
		case 4:
			next = x.Expire(now.Add(time.Duration(rng.IntN(120)) * time.Second))
		}
		if err != nil && x.Changes(next) {
			require.ErrorIs(t, err, transaction.ErrBusy)
		}
		x = next
	}
	ids := map[int64]bool{}
	for p := range given {
		ids[p.ID] = true
	}
	assert.Greater(t, len(ids), 1, "the epochs were exhausted at least once")
	data, err := json.Marshal(x)
	require.NoError(t, err)
	var back transaction.Transaction
	require.NoError(t, json.Unmarshal(data, &back))
	assert.False(t, x.Changes(back))
	assert.True(t, x.Began.Equal(back.Began))
}
