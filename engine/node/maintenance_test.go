package node_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// A record above the high watermark may yet be truncated, so it must not replace the committed value of its key.
func TestCompactionStaysBelowTheHighWatermark(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	put := func(acks replica.Acks, value string) {
		records := []record.Record{{Key: []byte("k"), Value: []byte(value)}}
		b, err := commitlog.NewBatch(record.V2, records, record.Encoding{Timestamp: time.Unix(1e9, 0)}, commitlog.Limits{})
		require.NoError(t, err)
		w.nodes[1].Append(p, acks, node.AnyEpoch, b, func(_ commitlog.Appended, e error) { err = e })
		w.run()
		require.NoError(t, err)
		require.NoError(t, w.nodes[1].Roll(p, 0))
	}
	put(replica.AllInSync, "a")
	put(replica.AllInSync, "b")
	w.partitioned = true
	put(replica.OnLeader, "c")
	require.NoError(t, w.nodes[1].Compact(p, time.Hour, 0))
	assert.Equal(t, "bc", w.localValues(1))
}
