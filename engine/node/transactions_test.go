package node_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// txnProducer is a transactional producer with ID 7.
type txnProducer struct {
	*pair
	sequence int32
}

func (x *txnProducer) write(epoch int16, value string) error {
	frames, err := record.V2.AppendFrames(nil, []record.Record{{Value: []byte(value)}}, record.Encoding{
		Timestamp: time.Unix(1e9, 0), Transactional: true, Producer: &record.Producer{ID: 7, Epoch: epoch, BaseSequence: x.sequence},
	})
	require.NoError(x.t, err)
	b, err := commitlog.ParseBatch(record.V2, frames, commitlog.Limits{})
	require.NoError(x.t, err)
	x.nodes[1].Append(p, replica.Quorum, node.AnyEpoch, b, func(_ commitlog.Appended, e error) { err = e })
	x.run()
	if err == nil {
		x.sequence++
	}
	return err
}

func (x *txnProducer) end(number int64, epoch int16, leaderEpoch int32, commit bool) (err error) {
	x.nodes[1].EndTransaction(p, node.End{
		Marker: record.Marker{ProducerID: 7, ProducerEpoch: epoch, Commit: commit}, Number: number, LeaderEpoch: leaderEpoch,
	}, func(e error) { err = e })
	x.run()
	return err
}

func (x *txnProducer) admit(number int64) error {
	open, epoch, err := x.nodes[1].TransactionSince(p, 7, math.MinInt16)
	require.NoError(x.t, err)
	require.False(x.t, open)
	return x.nodes[1].Admit(p, epoch, 7, 0, number)
}

// readCommitted returns the values that a read_committed consumer sees on a node, and the last stable offset.
func (x *txnProducer) readCommitted(id int) (string, int64) {
	state, chunk, err := x.nodes[id].Locate(p, 0, 0, 1<<20, 0, true, true)
	require.NoError(x.t, err)
	aborted, err := x.nodes[id].Aborted(p, 0, chunk.Next)
	require.NoError(x.t, err)
	frames, err := record.ParseAll(record.V2, chunk.Frames)
	require.NoError(x.t, err)
	out := ""
	for _, f := range frames {
		records, err := f.Records()
		require.NoError(x.t, err)
		for _, r := range records {
			counts := true
			for _, t := range aborted {
				counts = counts && (r.Offset < t.First || r.Offset > t.Last)
			}
			if counts {
				out += string(r.Value)
			}
		}
	}
	return out, state.LastStableOffset
}

// A transactional batch is rejected until Node.Admit has opened the transaction in the partition. A duplicate or
// delayed marker does not end a later transaction.
func TestTransactionsOfAPartition(t *testing.T) {
	x := &txnProducer{pair: newPair(t)}
	x.assign(1, 1, 1, 2)
	require.ErrorIs(t, x.write(0, "a"), node.ErrNoTransaction)
	require.NoError(t, x.admit(1))
	require.NoError(t, x.write(0, "a"))
	open, _, err := x.nodes[1].TransactionSince(p, 7, math.MinInt16)
	require.NoError(t, err)
	assert.True(t, open)
	fired := false
	x.nodes[1].WatchCommitted(p, 0, false, func() { fired = true })
	got, at := x.readCommitted(1)
	assert.Empty(t, got)
	assert.Zero(t, at)
	require.NoError(t, x.append(1, "b"))
	assert.False(t, fired, "b is behind an open transaction")

	require.NoError(t, x.end(1, 0, 1, true))
	assert.True(t, fired)
	got, at = x.readCommitted(1)
	assert.Equal(t, "ab", got)
	assert.EqualValues(t, 3, at)
	assert.ErrorIs(t, x.admit(1), node.ErrNoTransaction, "the verification predates the marker")

	require.NoError(t, x.admit(2))
	require.NoError(t, x.write(0, "c"))
	require.NoError(t, x.end(1, 0, 1, true), "duplicate marker")
	assert.ErrorIs(t, x.end(1, 0, 0, true), replica.ErrLeadershipLost, "marker for an old leader epoch")
	_, at = x.readCommitted(1)
	assert.EqualValues(t, 3, at)
	require.NoError(t, x.end(2, 1, 1, false))
	got, _ = x.readCommitted(1)
	assert.Equal(t, "ab", got)
	var fenced *node.ProducerFencedError
	require.ErrorAs(t, x.write(0, "late"), &fenced)
	require.ErrorAs(t, x.end(3, 0, 1, true), &fenced)

	require.NoError(t, x.append(1, "d")) // replicating this record also sends the high watermark to the follower
	x.assign(2, 2, 1, 2)
	for id := 1; id <= 2; id++ {
		got, _ = x.readCommitted(id)
		assert.Contains(t, got, "ab", "node %d", id)
		assert.NotContains(t, got, "c", "node %d", id)
	}
}

// A leader refuses to open a transaction if the leader epoch changed while the coordinator was verifying it. Another
// leader may have ended the transaction in the meantime.
func TestAdmitIsFencedByLeaderEpoch(t *testing.T) {
	x := &txnProducer{pair: newPair(t)}
	x.assign(1, 1, 1, 2)
	_, epoch, err := x.nodes[1].TransactionSince(p, 7, math.MinInt16)
	require.NoError(t, err)
	x.assign(2, 2, 1, 2)
	x.assign(1, 3, 1, 2)
	assert.ErrorIs(t, x.nodes[1].Admit(p, epoch, 7, 0, 1), replica.ErrLeadershipLost)
}

// A batch that reuses the sequence numbers of an aborted one is not acknowledged as its retry.
func TestAbortedBatchHasNoRetry(t *testing.T) {
	x := &txnProducer{pair: newPair(t)}
	x.assign(1, 1, 1, 2)
	require.NoError(t, x.admit(1))
	require.NoError(t, x.write(0, "a"))
	require.NoError(t, x.end(1, 0, 1, false))
	require.NoError(t, x.admit(2))

	x.sequence = 0
	require.ErrorContains(t, x.write(0, "b"), "reuses the sequence numbers")

	for range 2 { // a retry within the transaction is still recognized
		x.sequence = 1
		require.NoError(t, x.write(0, "b"))
	}
	require.NoError(t, x.end(2, 0, 1, true))
	got, _ := x.readCommitted(1)
	assert.Equal(t, "b", got)
}

// A leader that loads the producer state from its log also knows that a batch was aborted.
func TestAbortedBatchHasNoRetryInALaterLeaderEpoch(t *testing.T) {
	x := &txnProducer{pair: newPair(t)}
	x.assign(1, 1, 1, 2)
	require.NoError(t, x.admit(1))
	require.NoError(t, x.write(0, "a"))
	require.NoError(t, x.end(1, 0, 1, false))

	x.assign(1, 2, 1, 2)
	require.NoError(t, x.admit(2))

	x.sequence = 0
	assert.ErrorContains(t, x.write(0, "b"), "reuses the sequence numbers")
}
