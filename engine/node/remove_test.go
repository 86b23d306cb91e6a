package node_test

import (
	"io/fs"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/fault"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// counts is a concurrent counter keyed by file name.
type counts struct {
	mu    sync.Mutex
	times map[string]int
}

func (c *counts) add(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.times[name]++
}

// countingReads counts how often directories are read.
type countingReads struct {
	vfs.FS
	*counts
}

func (c countingReads) ReadDir(dir string) ([]string, error) {
	c.add(dir)
	return c.FS.ReadDir(dir)
}

// Removing many partitions reads and writes their shared files and directories only once.
func TestATopicOfManyPartitionsIsRemoved(t *testing.T) {
	disk := vfs.NewMem()
	read, written := &counts{times: map[string]int{}}, &counts{times: map[string]int{}}
	disk.After = func(op vfs.Op) {
		if op.Kind == vfs.OpRename || op.Kind == vfs.OpSyncDir {
			written.add(op.Name)
		}
	}
	open := func() *node.Node {
		n, err := node.Open(node.Options{
			ID: 1, Dir: "data", Log: commitlog.Options{FS: countingReads{disk, read}},
			Send: func(topic.Partition, replica.Message) error { return nil }, Propose: func(topic.Partition, replica.Assignment) {},
		})
		require.NoError(t, err)
		return n
	}
	var all []topic.Partition
	for i := range 100 {
		all = append(all, topic.Partition{Topic: "flights", ID: i})
	}
	n := open()
	require.NoError(t, n.Create(all...))
	require.NoError(t, n.Close())
	n = open()
	n.OpenReplicas(all...)
	dir := filepath.Dir(n.Dir(all[0]))

	clear(read.times)
	clear(written.times)
	require.NoError(t, n.Remove(all[:60]...))
	left, err := disk.ReadDir(dir)
	require.NoError(t, err)
	assert.Len(t, left, 40)
	assert.Equal(t, 1, read.times[dir])
	for name, times := range written.times {
		assert.Equal(t, 1, times, name)
	}

	require.NoError(t, n.Remove(all[60:]...))
	topics, err := disk.ReadDir(filepath.Dir(dir))
	require.NoError(t, err)
	assert.Empty(t, topics)
	require.NoError(t, n.Close())
}

// Stray files are deleted with the topic, so that it can be recreated.
func TestATopicWithFilesOfOtherPrograms(t *testing.T) {
	disk := vfs.NewMem()
	n := openSingleNode(t, disk)
	require.NoError(t, n.Create(p))
	previews := filepath.Join(n.Dir(p), "@eaDir")
	require.NoError(t, disk.MkdirAll(previews))
	require.NoError(t, vfs.WriteNew(disk, filepath.Join(previews, "preview.jpg"), []byte("a picture")))
	require.NoError(t, n.Remove(p))
	require.NoError(t, n.Create(p))
	require.NoError(t, n.Close())
}

// Deleting a topic must rewrite the high watermark checkpoint. On a full disk, the node makes room for that by
// removing the topic's indexes first.
func TestATopicIsDeletedFromAFullDisk(t *testing.T) {
	disk := vfs.NewMem()
	n := openSingleNode(t, disk)
	require.NoError(t, n.Create(p))
	// Restart the node, so that the partition has an index file for the deletion to remove.
	require.NoError(t, n.Close())
	n = openSingleNode(t, disk)
	n.OpenReplicas(p)
	room := false
	disk.Inject(func(op vfs.Op) error {
		room = room || op.Kind == vfs.OpRemove && strings.HasSuffix(op.Name, ".index")
		if !room && (op.Kind == vfs.OpCreate || op.Kind == vfs.OpWrite) {
			return syscall.ENOSPC
		}
		return nil
	})
	require.NoError(t, n.Remove(p))
	assert.Empty(t, disk.Files(n.Dir(p)))
	disk.Inject(nil)
	require.NoError(t, n.Close())
	assert.NotContains(t, read(t, disk, "data/high-watermarks"), p.String())
}

func read(t *testing.T, disk *vfs.Mem, name string) string {
	t.Helper()
	data, err := vfs.ReadFile(disk, name, 1<<20)
	require.NoError(t, err)
	return string(data)
}

func TestLeftoverCleanupKeepsReplicasOfRecreatedTopic(t *testing.T) {
	for _, powerFails := range []bool{false, true} {
		disk := vfs.NewMem()
		n, halfDeleted := openSingleNode(t, disk), p
		halfDeleted.ID = 1
		require.NoError(t, n.Create(p, halfDeleted))
		if powerFails {
			disk = disk.LosePower()
		}
		require.NoError(t, n.Close())
		require.NoError(t, disk.Remove(n.Dir(halfDeleted)+"/checkpoint"))
		n = openSingleNode(t, disk)
		require.NoError(t, n.RemoveLeftovers(p.Topic))
		n.OpenReplicas(p)
		assert.True(t, n.Usable(p))
		assert.Empty(t, disk.Files(n.Dir(halfDeleted)))
		require.NoError(t, n.Close())
	}
}

// A deletion does not fsync between files, so a power failure can leave any subset of them. If the
// replica is assigned to the broker again, what is left must open or be replaceable. The controller
// replaces a corrupt or missing replica, but waits for one that merely fails to open.
func TestWhatAnInterruptedDeletionLeavesIsReplaceable(t *testing.T) {
	for _, records := range []int{0, 1, 2} { // each record fills a segment
		whole := vfs.NewMem()
		n := openSingleNode(t, whole)
		require.NoError(t, n.Create(p))
		require.NoError(t, n.Close())
		dir := n.Dir(p)

		l, err := commitlog.Open(dir, commitlog.Options{FS: whole, SegmentBytes: 4 << 10})
		require.NoError(t, err)
		for range records {
			_, err = l.Append(record.Record{Value: make([]byte, 3<<10)})
			require.NoError(t, err)
		}
		require.NoError(t, l.Close())
		names, err := whole.ReadDir(dir)
		require.NoError(t, err)

		for subset := range 1 << len(names) {
			disk := whole.LosePower()
			var left []string
			for i, name := range names {
				if subset>>i&1 == 1 {
					left = append(left, name)
				} else if err := disk.Remove(filepath.Join(dir, name)); err != nil {
					require.ErrorIs(t, err, fs.ErrNotExist) // it was never synced
				}
			}

			n = openSingleNode(t, disk)
			n.OpenReplicas(p)
			problem := n.Report(p).Err
			assert.False(t, fault.Is[*node.OpenReplicaError](problem), "%v: %v", left, problem)
			require.NoError(t, n.ReplaceReplica(p), left)
			assert.True(t, n.Usable(p), left)
			require.NoError(t, n.Close())
		}
	}
}
