package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Tests both backup methods in docs/upgrade.md: copying a stopped broker's directory, and logbook copy from a running
// broker.
func TestBackupsAreRestored(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var copied string
	t.Run("write", func(t *testing.T) {
		data := filepath.Join(dir, "data")
		a := startBroker(t, "--data", data)
		a.must("", "topic", "create", "flights", "--partitions", "2", "--set", "retention.ms=86400000000")
		a.must(keyedLines(20, "delayed"), "produce", "flights", "--key-separator", ":")
		a.must("", "consume", "flights", "--group", "dashboards", "--count", "12")
		a.must("correct horse\n", "user", "set", "alice")
		copied = filepath.Join(dir, "copied")
		out, errOut, code := run(t, "", "copy", "logbook://"+a.address, copied)
		require.Zero(t, code, out+errOut)
	}) // the broker stops when the subtest ends
	saved := filepath.Join(dir, "saved")
	require.NoError(t, os.CopyFS(saved, os.DirFS(filepath.Join(dir, "data"))))

	whole := startBroker(t, "--data", saved)
	assert.Contains(t, whole.must("", "user", "list"), "alice")
	empty := startBroker(t)
	out, errOut, code := run(t, "", "copy", copied, "logbook://"+empty.address)
	require.Zero(t, code, out+errOut)
	for what, b := range map[string]*testBroker{"a copy of the directory": whole, "a copy of the topics": empty} {
		assert.Equal(t, 20, strings.Count(b.must("", "consume", "flights"), "delayed"), what)
		assert.Contains(t, b.must("", "topic", "describe", "flights"), "86400000000", what)
		assert.Equal(t, 8, strings.Count(b.must("", "consume", "flights", "--group", "dashboards", "--count", "8"), "delayed"),
			"%s: the group resumes from its committed offsets", what)
	}
}
