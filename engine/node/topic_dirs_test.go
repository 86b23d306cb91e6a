package node_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

var upper, lower = node.Partition{Topic: "Pay"}, node.Partition{Topic: "pay"}

// withPay returns a node on a case-insensitive disk that already holds a topic named "Pay" with one record. The node
// has not opened that topic's log.
func withPay(t *testing.T) (*node.Node, *vfs.Mem) {
	disk := vfs.NewMem()
	disk.FoldCase = true
	n := openSingleNode(t, disk)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	l, err := commitlog.Open(n.Dir(upper), commitlog.Options{FS: disk, SegmentBytes: 4 << 10})
	require.NoError(t, err)
	_, err = l.Append(record.Record{Value: []byte("v")})
	require.NoError(t, err)
	require.NoError(t, l.Close())
	return n, disk
}

func TestTopicCannotTouchAnotherTopicsDirectory(t *testing.T) {
	n, disk := withPay(t)
	files := disk.Files("data/topics")
	require.NoError(t, n.RemoveLeftovers("pay"))
	require.ErrorContains(t, n.Create(node.Partition{Topic: "pay", ID: 1}), "differ only in case")
	require.ErrorContains(t, n.Create(node.Partition{Topic: "__Groups"}), "differ only in case")
	n.OpenReplicas(lower, upper)
	require.ErrorContains(t, n.Report(lower).Err, "differ only in case")
	require.ErrorContains(t, n.ReplaceReplica(lower), "differ only in case")
	require.NoError(t, n.Remove(lower))
	assert.Equal(t, files, disk.Files("data/topics"))
	assert.EqualValues(t, 1, n.Report(upper).LogEndOffset)

	require.NoError(t, vfs.WriteNew(disk, "data/topics/Pay/.DS_Store", nil))
	require.NoError(t, n.Remove(upper))
	require.NoError(t, n.Create(lower))
	require.ErrorContains(t, n.Create(upper), "differ only in case")
}

func TestExistingTopicKeepsMisspelledDirectory(t *testing.T) {
	n, disk := withPay(t)
	n.OpenReplicas(lower)
	require.NoError(t, n.RemoveLeftovers("Pay"))
	require.ErrorContains(t, n.Create(upper), "differ only in case")
	assert.NotEmpty(t, disk.Files("data/topics"))
	assert.EqualValues(t, 1, n.Report(lower).LogEndOffset)
	require.NoError(t, n.Remove(lower))
	require.NoError(t, n.Create(upper))
}

func TestConcurrentCreationOfNamesThatDifferInCase(t *testing.T) {
	for _, fold := range []bool{true, false} {
		disk := vfs.NewMem()
		disk.FoldCase = fold
		n := openSingleNode(t, disk)
		created := 0
		for _, err := range n.CreateEach(upper, lower, node.Partition{Topic: "PAY"}) {
			if err == nil {
				created++
			}
		}
		assert.Equal(t, map[bool]int{true: 1, false: 3}[fold], created)
		assert.Len(t, n.Partitions(), created)
		require.NoError(t, n.Close())
	}
}
