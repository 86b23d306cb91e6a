package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
)

func TestCommandReportsIntactBatchesThatRecoveryDiscards(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, stderr, code := run(t, "", "topic", "create", "flights", "-p", "1", "-b", dir)
	require.Zero(t, code, stderr)
	intact, err := record.V2.AppendFrames(nil, []record.Record{{Timestamp: time.UnixMilli(1)}}, record.Encoding{BaseOffset: 1})
	require.NoError(t, err)
	partition := filepath.Join(dir, "topics", "flights", "partition-000000")
	require.NoError(t, os.WriteFile(filepath.Join(partition, "00000000000000000000.log"), slices.Concat(make([]byte, 512), intact), 0o600))

	_, stderr, code = run(t, "", "consume", "flights", "-b", dir)
	assert.Zero(t, code)
	backups, err := fs.Glob(os.DirFS(partition), "cut-*.frames")
	require.NoError(t, err)
	require.Len(t, backups, 1)
	assert.Contains(t, stderr, "they are kept in "+filepath.Join(partition, backups[0]))
}
