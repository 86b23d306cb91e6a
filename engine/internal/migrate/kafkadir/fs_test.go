package kafkadir_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/node"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// Kafka takes a producer snapshot in the middle of a segment when it stops. That snapshot goes with the segment.
func TestRemovingASegmentRemovesItsSnapshots(t *testing.T) {
	logs, data := t.TempDir(), t.TempDir()
	dir := filepath.Join(logs, "orders-0")
	require.NoError(t, os.Mkdir(dir, 0o700))
	kept := []string{"00000000000000000009.log", "00000000000000000009.snapshot", "00000000000000000012.snapshot"}
	for _, name := range append([]string{"00000000000000000000.log", "00000000000000000005.snapshot"}, kept...) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	segment := filepath.Join(topic.PartitionDir(filepath.Join(data, node.TopicsDir, "orders"), 0), "00000000000000000000.log")
	require.NoError(t, kafkadir.NewFS(logs, data).Remove(segment))
	names, err := vfs.OS.ReadDir(dir)
	require.NoError(t, err)
	assert.Equal(t, kept, names)
}
