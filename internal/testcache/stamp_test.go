package testcache_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

func TestEditOutdatesOnlyAStampThatListsIt(t *testing.T) {
	root := newCheckout(t)
	stamp := testcache.Stamp{File: filepath.Join(t.TempDir(), "passed", "check"), Key: "one"}
	require.False(t, stamp.IsCurrent())

	for _, e := range edits {
		files, err := testcache.Files(root, inputs...)
		require.NoError(t, err)
		require.NoError(t, stamp.Save(files, time.Now().Add(time.Hour)))
		require.True(t, stamp.IsCurrent())

		edit(t, root, e.file)
		assert.Equal(t, !e.isInput, stamp.IsCurrent(), e.file)
	}

	assert.False(t, testcache.Stamp{File: stamp.File, Key: "two"}.IsCurrent())

	copied := testcache.Stamp{File: stamp.File + "-copy", Key: stamp.Key}
	require.NoError(t, os.Link(stamp.File, copied.File))
	assert.False(t, copied.IsCurrent())
}

func TestEditDuringACheckLeavesNoStamp(t *testing.T) {
	root := newCheckout(t)
	stamp := testcache.Stamp{File: filepath.Join(t.TempDir(), "check")}

	began := time.Now()
	edit(t, root, "script.py")
	require.NoError(t, stamp.Save([]string{filepath.Join(root, "script.py")}, began))
	assert.False(t, stamp.IsCurrent())
}
