package node_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

func TestReadReturnsConsistentSnapshot(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	require.NoError(t, w.append(1, "a", "b", "c"))
	assert.Equal(t, "abc", w.localValues(2))
	state, chunk, err := w.nodes[1].Read(p, 1, 1<<20, 0, false)
	require.NoError(t, err)
	assert.Equal(t, node.PartitionState{LeaderEpoch: 1, HighWatermark: 3, LastStableOffset: 3, LogEndOffset: 3, Settled: true, ISR: 2, Format: record.V2}, state)
	assert.EqualValues(t, 3, chunk.Next)

	var elsewhere *node.NotLeaderError
	_, err = w.nodes[2].PartitionState(p)
	require.ErrorAs(t, err, &elsewhere)
	assert.EqualValues(t, 1, elsewhere.Leader)
	require.ErrorAs(t, w.append(2, "x"), &elsewhere)
	_, _, err = w.nodes[1].Read(p, 0, 1, 7, false)
	var stale *node.StaleLeaderError
	require.ErrorAs(t, err, &stale, "the client has seen a newer leader epoch")
	_, err = w.nodes[1].PartitionState(topic.Partition{Topic: "trains"})
	var none *node.NoReplicaError
	require.ErrorAs(t, err, &none)
}

func TestWatchFiresOnce(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	fired := 0
	w.nodes[1].Watch(p, 1, false, func() { fired++ })
	cancel := w.nodes[1].Watch(p, 1, false, func() { fired += 100 })
	cancel()
	require.NoError(t, w.append(1, "a"))
	assert.Zero(t, fired, "nothing beyond offset 1 can be read yet")
	require.NoError(t, w.append(1, "b", "c"))
	assert.Equal(t, 1, fired)
}

// If follower reads are allowed, an in-sync follower serves records below its own high watermark.
func TestFollowerReads(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	require.NoError(t, w.append(1, "a", "b", "c"))
	// The follower has all three records, but its high watermark is still 2. Unless a consumer is waiting, the leader
	// sends a new high watermark only together with the next batch.
	state, chunk, err := w.nodes[2].Read(p, 0, 1<<20, 1, true)
	require.NoError(t, err)
	assert.Equal(t, node.PartitionState{LeaderEpoch: 1, HighWatermark: 2, LastStableOffset: 2, LogEndOffset: 3, ISR: 2, Copy: true, Format: record.V2}, state)
	assert.EqualValues(t, 2, chunk.Next, "records above the high watermark are not served")
	_, chunk, err = w.nodes[2].Read(p, 2, 1<<20, 1, true)
	require.NoError(t, err, "reading at the follower's high watermark")
	assert.Empty(t, chunk.Frames)
	var later *node.OffsetNotAvailableError
	_, _, err = w.nodes[2].Read(p, 3, 1<<20, 1, true)
	require.ErrorAs(t, err, &later, "the consumer is ahead of the follower's high watermark")
	var outside *commitlog.OffsetOutOfRangeError
	_, _, err = w.nodes[2].Read(p, 4, 1<<20, 1, true)
	require.ErrorAs(t, err, &outside)
	var stale *node.StaleLeaderError
	_, _, err = w.nodes[2].Read(p, 0, 1<<20, 2, true)
	require.ErrorAs(t, err, &stale)

	var elsewhere *node.NotLeaderError
	w.assign(1, 1, 1)
	_, _, err = w.nodes[2].Read(p, 0, 1<<20, 1, true)
	require.ErrorAs(t, err, &elsewhere, "the follower is not in the ISR")
	w.assign(1, 1, 1, 2)
	_, _, err = w.nodes[2].Read(p, 0, 1<<20, 1, true)
	require.NoError(t, err)
	w.nodes[2].Unreachable(1, "the connection ended")
	w.run()
	_, _, err = w.nodes[2].Read(p, 0, 1<<20, 1, true)
	require.ErrorAs(t, err, &elsewhere, "the follower is disconnected from its leader")
}

// The high watermark does not advance while the partition has an eligible leader replica (ELR, KIP-966). Such a
// replica has left the ISR but can still be elected, so it must not miss any committed record.
func TestHighWatermarkWaitsForEligibleReplicas(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	require.NoError(t, w.append(1, "a"))
	w.assignment.Eligible = []replica.BrokerID{2}
	w.assign(1, 1, 1)
	var few *replica.NotEnoughReplicasError
	require.ErrorAs(t, w.append(1, "b"), &few)
	b, err := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte("c")}}, record.Encoding{Timestamp: time.Unix(1e9, 0)}, commitlog.Limits{})
	require.NoError(t, err)
	stored := errors.New("no answer")
	w.nodes[1].Append(p, replica.OnLeader, node.AnyEpoch, b, func(_ commitlog.Appended, e error) { stored = e })
	w.run()
	require.NoError(t, stored, "acks=1 still succeeds")
	state, err := w.nodes[1].PartitionState(p)
	require.NoError(t, err)
	assert.EqualValues(t, 1, state.HighWatermark)
	assert.EqualValues(t, 2, state.LogEndOffset)

	w.assignment.Eligible = nil
	w.assign(1, 1, 1, 2)
	state, err = w.nodes[1].PartitionState(p)
	require.NoError(t, err)
	assert.EqualValues(t, 2, state.HighWatermark, "the high watermark advances once the ISR recovers")
}

// A reader that waits at a follower gets a record as soon as the follower's high watermark passes it.
func TestWatchOnFollower(t *testing.T) {
	w := openPair(&pair{t: t, heartbeat: time.Hour})
	w.assign(1, 1, 1, 2)
	require.NoError(t, w.append(1, "a"))
	fired := 0
	w.nodes[2].Watch(p, 0, true, func() { fired++ })
	w.run()
	assert.Equal(t, 1, fired, "the follower requests the high watermark immediately")
	w.nodes[2].Watch(p, 1, true, func() { fired += 10 })
	w.run()
	require.NoError(t, w.append(1, "b"))
	assert.Equal(t, 11, fired, "the leader pushes high watermark updates")
	w.nodes[2].Watch(p, 2, false, func() { fired += 100 })
	assert.Equal(t, 111, fired, "a leader-only watch fires immediately on a follower")
}
