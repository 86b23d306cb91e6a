package node_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// appendBatch appends values as one batch.
func (w *pair) appendBatch(id int, acks replica.Acks, values ...string) {
	w.t.Helper()
	var rs []record.Record
	for _, v := range values {
		rs = append(rs, record.Record{Value: []byte(v)})
	}
	b, err := commitlog.NewBatch(record.V2, rs, record.Encoding{Timestamp: time.Unix(1e9, 0)}, commitlog.Limits{})
	require.NoError(w.t, err)
	w.nodes[id].Append(p, acks, node.AnyEpoch, b, func(_ commitlog.Appended, e error) { err = e })
	w.run()
	require.NoError(w.t, err)
}

func (w *pair) requireOffsetOrder(id int) {
	w.t.Helper()
	s, err := w.nodes[id].Status(p)
	require.NoError(w.t, err)
	require.LessOrEqual(w.t, s.LogStartOffset, s.HighWatermark, "broker %d", id)
	require.LessOrEqual(w.t, s.HighWatermark, s.LogEndOffset, "broker %d", id)
}

// Retention never deletes records at or above the high watermark.
func TestRetentionStaysBelowTheHighWatermark(t *testing.T) {
	for _, safe := range []int{0, 5} {
		t.Run(fmt.Sprint(safe, " committed"), func(t *testing.T) {
			w := newPair(t)
			w.assign(1, 1, 1, 2)
			for i := range safe {
				require.NoError(t, w.append(1, fmt.Sprint(i)))
			}
			w.partitioned = true
			for i := safe; i < 200; i++ { // append enough records to fill several segments
				w.appendBatch(1, replica.OnLeader, fmt.Sprint(i))
			}
			require.NoError(t, w.nodes[1].Retain(p, commitlog.Retention{Bytes: 1}))
			w.requireOffsetOrder(1)
			s, err := w.nodes[1].Status(p)
			require.NoError(t, err)
			require.LessOrEqual(t, s.LogStartOffset, int64(safe))
			_, err = w.nodes[1].DeleteRecords(p, 100)
			require.NoError(t, err)
			w.requireOffsetOrder(1)
		})
	}
}

// If the leader's log starts inside a batch, an empty follower copies the whole batch and then adopts the leader's log
// start offset.
func TestFollowerOfALogThatStartsInsideABatch(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1)
	w.appendBatch(1, replica.OnLeader, "0", "1", "2", "3")
	w.appendBatch(1, replica.OnLeader, "4", "5", "6", "7")
	w.partitioned = true
	w.assign(1, 2, 1)
	start, err := w.nodes[1].DeleteRecords(p, 6)
	require.NoError(t, err)
	require.Equal(t, int64(6), start)

	w.partitioned = false
	w.assign(1, 3, 1)
	s, err := w.nodes[2].Status(p)
	require.NoError(t, err)
	require.Equal(t, int64(8), s.LogEndOffset)
	require.Equal(t, int64(6), s.LogStartOffset)
	w.requireOffsetOrder(2)
	require.Equal(t, "67", w.localValues(2))

	// Repeat the check with the roles swapped: wipe node 1's disk, and let it copy the log from node 2.
	require.NoError(t, w.nodes[1].Close())
	w.nodes[1] = nil
	w.disks[1] = w.disks[1].Kill()
	for _, f := range w.disks[1].Files("data") {
		require.NoError(t, w.disks[1].Remove(f))
	}
	w.open(1)
	w.assign(2, 4, 2)
	// Make node 1 copy the leader's log. Ignore the result: Recover also tries to rejoin the ISR, which this test's fake
	// controller never allows.
	w.nodes[1].Recover(p, func(error) {})
	w.run()
	require.Equal(t, "67", w.localValues(1))
	w.requireOffsetOrder(1)
}

// A follower whose log ends below the leader's log start offset resets its log and high watermark to that offset.
func TestFollowerThatRetentionOvertook(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	require.NoError(t, w.append(1, "a"))
	w.partitioned = true
	w.assign(1, 2, 1)
	w.appendBatch(1, replica.OnLeader, "b", "c", "d")
	_, err := w.nodes[1].DeleteRecords(p, 3)
	require.NoError(t, err)
	w.partitioned = false
	w.assign(1, 3, 1)
	w.requireOffsetOrder(2)
	require.Equal(t, "d", w.localValues(2))
}

// A follower backs up the records that it truncates.
func TestTruncatedRecordsAreBackedUp(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	require.NoError(t, w.append(1, "a"))
	w.partitioned = true
	w.appendBatch(1, replica.OnLeader, "b")
	w.appendBatch(1, replica.OnLeader, "c")
	w.partitioned = false
	w.assign(2, 2, 2)
	require.Equal(t, "a", w.localValues(1), "the divergent tail is truncated")
	kept, err := commitlog.Asides(w.disks[1], w.nodes[1].Dir(p), record.V2)
	require.NoError(t, err)
	require.Len(t, kept, 1)
	require.NoError(t, kept[0].Damage)
	values := ""
	for _, f := range kept[0].Frames {
		rs, err := f.Records()
		require.NoError(t, err)
		for _, r := range rs {
			values += fmt.Sprintf("%d:%s ", r.Offset, r.Value)
		}
	}
	require.Equal(t, "1:b 2:c ", values)
}
