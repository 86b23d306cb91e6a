package node_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/vfs"
)

// A retry of an in-flight batch waits for replication like the original and gets the same offset.
func TestARepeatedBatchWaitsForTheFirst(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	require.NoError(t, w.append(1, "a", "b"))
	var acknowledged []int64
	send := func() {
		b, err := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte("c")}}, record.Encoding{
			Timestamp: time.Unix(1e9, 0), Producer: &record.Producer{ID: 7},
		}, commitlog.Limits{})
		require.NoError(t, err)
		w.nodes[1].Append(p, replica.AllInSync, node.AnyEpoch, b, func(at commitlog.Appended, err error) {
			if err == nil {
				acknowledged = append(acknowledged, at.BaseOffset)
			}
		})
	}
	w.partitioned = true
	send()
	send()
	w.run()
	assert.Empty(t, acknowledged, "the batch is not replicated yet")
	w.partitioned = false
	w.assign(1, 1, 1)
	send()
	w.run()
	require.NotEmpty(t, acknowledged)
	for _, offset := range acknowledged {
		assert.EqualValues(t, 2, offset)
	}
	assert.Equal(t, "abc", w.localValues(1))
}

func sequenced(producer int64, sequence int32) record.Encoding {
	return record.Encoding{Producer: &record.Producer{ID: producer, BaseSequence: sequence}}
}

// requireNextSequence checks that the leader expects the given sequence number from producer 8.
func (w *pair) requireNextSequence(next int32) {
	end := w.nodes[w.assignment.Leader].Report(p).LogEndOffset
	require.NoError(w.t, w.produce("k", "v", sequenced(8, next-2)))
	require.Equal(w.t, end, w.nodes[w.assignment.Leader].Report(p).LogEndOffset, "a retry is not stored again")
	require.ErrorAs(w.t, w.produce("gap", "v", sequenced(8, next+1)), new(*node.SequenceError))
	require.NoError(w.t, w.produce("next", "v", sequenced(8, next)))
}

func TestProducerStateSurvivesDeleteRecords(t *testing.T) {
	for restartAt := range int32(14) {
		w := newPair(t)
		w.elect(1, 1, 2)
		for i := range int32(14) {
			if i == restartAt {
				// Restart the follower to clear its in-memory producer state. This covers the case in which a follower rolls
				// segments while it has no producer state to snapshot.
				w.restart(2)
				w.elect(1, 1, 2)
			}
			require.NoError(t, w.produce("k", strings.Repeat(".", 1000), sequenced(8, i)))
		}
		for range restartAt % 5 {
			w.put("other", strings.Repeat(".", 1000))
		}
		_, err := w.nodes[1].DeleteRecords(p, 100)
		require.NoError(t, err)
		// Write one more record, because the follower learns the new log start offset from the next fetch response.
		w.put("other", "v")
		w.partitioned = true
		for id := range replica.BrokerID(2) {
			w.restart(int(id + 1))
			w.elect(id+1, id+1)
			w.requireNextSequence(14)
		}
	}
}

func TestProducerStateSurvivesCompaction(t *testing.T) {
	w := newPair(t)
	w.partitioned = true
	w.elect(1, 1)
	for i := range int32(9) {
		require.NoError(t, w.produce(fmt.Sprint(min(i, 2)), "v", sequenced(8, i)))
	}
	for range 2 {
		w.put("2", "newer")
		w.compact(1)
	}
	w.failOver()
	w.requireNextSequence(9)
}

func TestAbortedBatchKeepsItsSequenceAfterCompaction(t *testing.T) {
	x := &txnProducer{pair: newPair(t)}
	x.partitioned = true
	x.elect(1, 1)
	for number := range int64(2) {
		require.NoError(t, x.admit(number+1))
		require.NoError(t, x.write(0, "v"))
		require.NoError(t, x.end(number+1, 0, node.AnyEpoch, number == 0))
	}
	x.compact(1)
	x.compact(1)
	x.failOver()
	require.NoError(t, x.produce("k", "v", sequenced(7, 2)), "the sequence continues, and no transaction is open")
}

func TestRejectedBatchDoesNotAffectOtherProducers(t *testing.T) {
	x := &txnProducer{pair: newPair(t)}
	x.elect(1, 1, 2)
	require.NoError(t, x.produce("k", "v", record.Encoding{Producer: &record.Producer{ID: 8, Epoch: 1}}))
	for number, rejected := range []record.Encoding{
		{Producer: &record.Producer{ID: 8, Epoch: 1, BaseSequence: 5}},
		{Producer: &record.Producer{ID: 8}},
		{Producer: &record.Producer{ID: 9}, Transactional: true},
	} {
		require.NoError(t, x.admit(int64(number+1)))
		require.Error(t, x.produce("k", "v", rejected))
		require.NoError(t, x.write(0, "admitted"))
		require.NoError(t, x.end(int64(number+1), 0, node.AnyEpoch, true))
	}
}

// withProducers returns a two-node cluster in which node 1 has one batch from each of n producers, followed by a
// second batch from producer 0.
func withProducers(t *testing.T, n int64) *pair {
	w := newPair(t)
	w.partitioned = true
	require.NoError(t, w.nodes[1].Close())
	l, err := commitlog.Open(w.nodes[1].Dir(p), commitlog.Options{FS: w.disks[1], SegmentBytes: 2 << 20})
	require.NoError(t, err)
	var frames []byte
	for i := range n + 1 {
		frames, err = record.V2.AppendFrames(frames, []record.Record{{Timestamp: time.Unix(1e9, 0)}}, sequenced(i%n, int32(i/n)))
		require.NoError(t, err)
	}
	_, err = l.AppendBatch(frames)
	require.NoError(t, err)
	require.NoError(t, l.Close())
	w.open(1)
	w.elect(1, 1)
	return w
}

func TestLeastRecentlyUsedProducerIsEvicted(t *testing.T) {
	w := withProducers(t, 20_000)
	require.NoError(t, w.produce("k", "v", sequenced(20_000, 0)))
	require.ErrorAs(t, w.produce("k", "v", sequenced(0, 9)), new(*node.SequenceError))
	require.ErrorAs(t, w.produce("k", "v", sequenced(2, 9)), new(*node.SequenceError))
	require.NoError(t, w.produce("k", "v", sequenced(1, 9)), "an evicted producer may continue anywhere")
}

// expireAfter advances the clock, expires the producers that have been idle for a day, and returns the leader's others.
func (w *pair) expireAfter(d time.Duration) (ids []int64) {
	w.elapsed += d
	for _, n := range w.nodes[1:] {
		n.ExpireProducers(p, 24*time.Hour)
	}
	all, err := w.nodes[w.assignment.Leader].Producers(p)
	require.NoError(w.t, err)
	for _, b := range all {
		ids = append(ids, b.ID)
	}
	return ids
}

func TestIdleProducerExpires(t *testing.T) {
	x := &txnProducer{pair: newPair(t)}
	x.elect(1, 1, 2)
	require.NoError(t, x.admit(1))
	require.NoError(t, x.write(0, "open"))
	require.NoError(t, x.produce("k", "v", sequenced(8, 0)))
	require.NoError(t, x.produce("k", "v", sequenced(9, 0)))
	require.Equal(t, []int64{7, 8, 9}, x.expireAfter(23*time.Hour))
	require.NoError(t, x.produce("k", "v", sequenced(9, 1)))
	require.Equal(t, []int64{7, 9}, x.expireAfter(time.Hour))
	require.Equal(t, []int64{7, 9}, x.expireAfter(22*time.Hour), "the time of the append counts, not the record's timestamp")
	require.ErrorAs(t, x.produce("k", "v", sequenced(9, 5)), new(*node.SequenceError))
	require.Equal(t, []int64{7}, x.expireAfter(time.Hour), "an open transaction never expires")

	require.NoError(t, x.end(1, 0, node.AnyEpoch, true))
	require.Empty(t, x.expireAfter(24*time.Hour))
	require.NoError(t, x.admit(2))
	require.NoError(t, x.write(0, "returned"))
	require.NoError(t, x.produce("k", "v", sequenced(9, 5)), "the leader has forgotten the sequence")
	for sequence := range int32(2) {
		require.NoError(t, x.produce("k", "v", sequenced(8, 1+sequence)))
	}
	x.requireNextSequence(3)
}

// A restart or a failover leaves time for a retry, but does not keep an idle producer for another day.
func TestProducerExpiresAfterLeaderChange(t *testing.T) {
	for name, change := range map[string]func(*pair){
		"restart":  func(w *pair) { w.restart(1); w.elect(1, 1, 2) },
		"failover": (*pair).failOver,
	} {
		w := newPair(t)
		w.elect(1, 1, 2)
		w.elapsed = 48 * time.Hour // the records have old timestamps
		require.NoError(t, w.produce("k", "v", sequenced(8, 0)))
		change(w)
		require.NoError(t, w.produce("k", "v", sequenced(8, 0)))
		require.Equal(t, []int64{8}, w.expireAfter(14*time.Minute), name)
		require.Equal(t, "v", w.localValues(1), name)
		require.Empty(t, w.expireAfter(time.Minute), name)
	}
}

func TestProducerWithBatchInFlightDoesNotExpire(t *testing.T) {
	w := newPair(t)
	w.elect(1, 1, 2)
	require.NoError(t, w.produce("k", "a", sequenced(8, 0)))
	w.elapsed += 24 * time.Hour
	w.disks[1].After = func(vfs.Op) { w.nodes[1].ExpireProducers(p, 24*time.Hour) }
	require.NoError(t, w.produce("k", "b", sequenced(8, 1)))
	w.disks[1].After = nil
	require.NoError(t, w.produce("k", "b", sequenced(8, 1)))
	assert.Equal(t, "ab", w.localValues(1))
}

const resendInOrder = "does not start at sequence number 0; try again"

// A batch that overtakes its producer's first one is refused (KAFKA-15591), even after another producer has written.
func TestFirstBatchIsNotOvertaken(t *testing.T) {
	w := newPair(t)
	w.elect(1, 1, 2)
	require.ErrorContains(t, w.produce("k", "b", sequenced(7, 1)), resendInOrder)
	w.elect(2, 1, 2)
	require.ErrorContains(t, w.produce("k", "b", sequenced(7, 1)), resendInOrder, "after a failover")
	require.NoError(t, w.produce("k", "x", sequenced(8, 0)))
	require.ErrorContains(t, w.produce("k", "c", sequenced(7, 2)), resendInOrder)
	for i, value := range []string{"a", "b", "c"} {
		require.NoError(t, w.produce("k", value, sequenced(7, int32(i))))
	}
	assert.Equal(t, "xabc", w.localValues(2))

	_, err := w.nodes[2].DeleteRecords(p, 100)
	require.NoError(t, err)
	require.NoError(t, w.produce("k", "v", sequenced(9, 5)), "the partition is empty, but has held records")
}

// A producer whose first batches never arrive is refused only until it has had the chance to retry its oldest one.
func TestProducerIsNotRefusedForever(t *testing.T) {
	for name, attempts := range map[string][]int32{ // only the last attempt is accepted
		"its first batch was rejected":        {1, 1},
		"five batches in flight":              {5, 6, 7, 8, 9, 5},
		"its oldest batch arrives late":       {6, 5, 6, 5},
		"it gives up its oldest batch":        {1, 2, 2, 2, 2, 2, 2},
		"it gives up with others in flight":   {1, 2, 3, 4, 2, 3, 4, 2},
		"it gives up each batch at a refusal": {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPair(t)
			w.elect(1, 1, 2)
			last := attempts[len(attempts)-1]
			for _, sequence := range attempts[:len(attempts)-1] {
				require.ErrorContains(t, w.produce("k", "x", sequenced(7, sequence)), resendInOrder)
			}
			require.NoError(t, w.produce("k", "a", sequenced(7, last)))
			require.NoError(t, w.produce("k", "a", sequenced(7, last)))
			require.ErrorAs(t, w.produce("k", "x", sequenced(7, last+2)), new(*node.SequenceError))
			require.NoError(t, w.produce("k", "b", sequenced(7, last+1)))
			assert.Equal(t, "ab", w.localValues(2))
		})
	}
}

func TestRefusedProducerContinuesInNewEpoch(t *testing.T) {
	w := newPair(t)
	w.elect(1, 1, 2)
	require.ErrorContains(t, w.produce("k", "x", sequenced(7, 1)), resendInOrder)
	bumped := record.Encoding{Producer: &record.Producer{ID: 7, Epoch: 1, BaseSequence: 1}}
	require.ErrorContains(t, w.produce("k", "a", bumped), resendInOrder)
	require.NoError(t, w.produce("k", "a", bumped))
}

func TestEmptyPartitionChecksFirstTransactionalBatch(t *testing.T) {
	x := &txnProducer{pair: newPair(t)}
	x.elect(1, 1, 2)
	require.NoError(t, x.admit(1))
	second := sequenced(7, 1)
	second.Transactional = true
	require.ErrorContains(t, x.produce("k", "b", second), resendInOrder)
	require.NoError(t, x.write(0, "a"))
	require.NoError(t, x.produce("k", "b", second))
}
