package node_test

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// Creating, closing, opening or starting an epoch on many partitions takes fewer fsyncs than there are partitions.
func TestBulkOperationsBatchFsyncs(t *testing.T) {
	const count = 600
	disk := vfs.NewMem()
	disk.Flushes = true
	var syncs atomic.Int64
	disk.After = func(op vfs.Op) {
		if op.Kind == vfs.OpSync {
			syncs.Add(1)
			for range 200 { // simulate fsync latency, so that other callers join the next flush
				runtime.Gosched()
			}
		}
	}
	open := func() *node.Node {
		n, err := node.Open(node.Options{
			ID: 1, Dir: "data", Log: commitlog.Options{FS: disk}, Propose: func(topic.Partition, replica.Assignment) {},
			Send: func(topic.Partition, replica.Message) error { return nil },
		})
		require.NoError(t, err)
		return n
	}
	var all []topic.Partition
	for i := range count {
		all = append(all, topic.Partition{Topic: "t", ID: i})
	}
	few := func(what string) {
		assert.Less(t, syncs.Swap(0), int64(count), what)
	}
	n := open()
	require.NoError(t, n.Create(all...))
	few("create")
	require.NoError(t, n.Close())
	few("close")
	n = open()
	n.OpenReplicas(all...)
	few("open")
	var began sync.WaitGroup
	for _, p := range all {
		n.Assign(p, replica.Assignment{Replicas: []replica.BrokerID{1}, ISR: []replica.BrokerID{1}, Leader: 1, LeaderEpoch: 1, Version: 1})
		began.Add(1)
		n.FlushAsync(p, began.Done)
	}
	began.Wait()
	few("start epoch")
	for _, p := range all {
		state, err := n.PartitionState(p)
		require.NoError(t, err)
		require.EqualValues(t, 1, state.LeaderEpoch)
	}
	require.NoError(t, n.Close())
}
