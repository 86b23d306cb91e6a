package node_test

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

func openSingleNode(t *testing.T, disk *vfs.Mem) *node.Node {
	n, err := node.Open(node.Options{
		ID: 1, Dir: "data", Log: commitlog.Options{FS: disk, SegmentBytes: 4 << 10},
		Send: func(topic.Partition, replica.Message) error { return nil }, Propose: func(topic.Partition, replica.Assignment) {},
	})
	require.NoError(t, err)
	return n
}

// A checksum scan detects a corrupt replica. Recreating the replica then quarantines its files and starts an empty
// log.
func TestCorruptReplicaIsQuarantinedAndRecreated(t *testing.T) {
	disk := vfs.NewMem()
	n := openSingleNode(t, disk)
	require.NoError(t, n.Create(p))
	require.NoError(t, n.Close())
	l, err := commitlog.Open(n.Dir(p), commitlog.Options{FS: disk, SegmentBytes: 4 << 10})
	require.NoError(t, err)
	_, err = l.Append(record.Record{Value: []byte("a record")})
	require.NoError(t, err)
	require.NoError(t, l.Close())

	n = openSingleNode(t, disk)
	n.OpenReplicas(p)
	require.NoError(t, n.Scrub(p))
	require.NoError(t, n.ReplaceReplica(p), "a healthy replica is left unchanged")
	assert.Equal(t, int64(1), n.Report(p).LogEndOffset)
	segment := n.Dir(p) + "/" + commitlog.SegmentName(0) + ".log"
	disk.Edit(segment, func(b []byte) []byte { b[30] ^= 1; return b })
	corruption := &commitlog.CorruptionError{}
	require.ErrorAs(t, n.Scrub(p), &corruption)
	assert.Error(t, n.Report(p).Err, "the replica must be reported as corrupt")
	assert.False(t, n.Usable(p))

	require.NoError(t, n.ReplaceReplica(p))
	assert.Zero(t, n.Report(p).LogEndOffset)
	assert.NoError(t, n.Report(p).Err)
	kept, err := vfs.ReadFile(disk, segment+".damaged", 1<<20)
	require.NoError(t, err)
	assert.Contains(t, string(kept), "a record")
	require.NoError(t, n.Close())

	// A closed node rejects these operations.
	for _, err := range []error{n.ReplaceReplica(p), n.Remove(p), n.Release(p)} {
		require.ErrorIs(t, err, node.ErrClosed)
	}
}

// A leader that defers fsync (flush.messages) can lose records in a disk failure, so it reopens its log only after
// another replica has become the leader.
func TestUnsyncedLeaderReopensOnlyAfterFailover(t *testing.T) {
	w := openPair(&pair{t: t, unsynced: func(node.Partition) commitlog.Unsynced {
		return commitlog.Unsynced{Records: 100, Age: commitlog.NoLimit}
	}})
	w.elect(1, 1, 2)
	require.NoError(t, w.append(1, "a"))
	w.disks[1].Inject(func(vfs.Op) error { return syscall.EIO })
	require.Error(t, w.append(1, "b"))
	w.disks[1].Inject(nil)
	usableLater := func() bool {
		w.elapsed += time.Minute
		w.nodes[1].Tick()
		w.run()
		return w.nodes[1].Usable(p)
	}
	assert.False(t, usableLater())
	w.elect(2, 2)
	assert.True(t, usableLater())
}

// tickAfter advances the clock and runs node 1's timers.
func (w *pair) tickAfter(d time.Duration) {
	w.elapsed += d
	w.nodes[1].Tick()
	w.run()
}

// withFailingLeaderDisk returns a two-node cluster whose leader, node 1, holds the record "a" and has a disk that fails
// every write.
func withFailingLeaderDisk(t *testing.T) *pair {
	w := newPair(t)
	w.partitioned = true
	w.elect(1, 1)
	require.NoError(t, w.append(1, "a"))
	w.disks[1].Inject(func(vfs.Op) error { return syscall.EIO })
	require.ErrorIs(t, w.append(1, "lost"), syscall.EIO)
	return w
}

// requireReopens checks that node 1 keeps trying to reopen its log while a disk fault lasts. It then clears the fault,
// and checks that the node accepts writes again without help from the controller.
func (w *pair) requireReopens(clearFault func()) {
	for range 3 {
		w.tickAfter(5 * time.Second)
		require.False(w.t, w.nodes[1].Usable(p))
		require.False(w.t, w.nodes[1].NextTick().IsZero(), "another attempt is scheduled")
	}
	clearFault()
	w.tickAfter(4 * time.Second)
	require.False(w.t, w.nodes[1].Usable(p), "attempts are five seconds apart")
	w.tickAfter(time.Second)
	require.NoError(w.t, w.append(1, "b"))
	assert.Equal(w.t, "ab", w.localValues(1))
	assert.Equal(w.t, 1, strings.Count(w.logged.String(), "reopened the replica's log"))
}

func TestPoisonedLogIsReopenedOnceTheDiskRecovers(t *testing.T) {
	w := withFailingLeaderDisk(t)
	w.requireReopens(func() { w.disks[1].Inject(nil) })
}

func TestFailedOpenIsRetried(t *testing.T) {
	w := newPair(t)
	w.partitioned = true
	w.elect(1, 1)
	require.NoError(t, w.append(1, "a"))
	require.NoError(t, w.nodes[1].Close())
	lock, err := w.disks[1].Lock(w.nodes[1].Dir(p) + "/" + commitlog.LockName)
	require.NoError(t, err)
	w.open(1)
	w.elect(1, 1)
	require.ErrorAs(t, w.nodes[1].Report(p).Err, new(*node.OpenReplicaError))
	w.requireReopens(func() { require.NoError(t, lock.Close()) })
}

func TestReopenDoesNotRecreateALostLog(t *testing.T) {
	w := withFailingLeaderDisk(t)
	w.disks[1].Inject(nil)
	dir := w.nodes[1].Dir(p)
	for _, name := range w.disks[1].Files(dir) {
		require.NoError(t, w.disks[1].Remove(name))
	}
	w.tickAfter(time.Minute)
	require.ErrorAs(t, w.nodes[1].Report(p).Err, new(*node.MissingReplicaError))
	assert.Empty(t, w.disks[1].Files(dir))
}

// The topic is deleted while the node tests the disk before reopening a failed log. The reopen must neither bring the
// deleted replica back nor replace the replica of a recreated topic.
func TestTopicDeletedDuringReopen(t *testing.T) {
	for _, recreate := range []bool{false, true} {
		w := withFailingLeaderDisk(t)
		n, disk := w.nodes[1], w.disks[1]
		disk.Inject(nil)
		disk.After = func(op vfs.Op) {
			if op.Kind != vfs.OpRemove || !strings.Contains(op.Name, "probe") {
				return
			}
			disk.After = nil
			require.NoError(t, n.Remove(p))
			if recreate {
				require.NoError(t, n.Create(p))
			}
		}
		w.tickAfter(time.Minute)
		require.Nil(t, disk.After, "the disk was not probed")
		assert.Equal(t, recreate, n.Has(p))
		assert.Equal(t, recreate, n.Usable(p))
		require.NoError(t, n.Close())
		assert.NotContains(t, read(t, disk, "data/high-watermarks"), ":1", "the deleted replica's high watermark")
	}
}
