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

var inputs = []testcache.Input{
	{Name: "script.py"}, {Name: "absent.py"}, {Name: "data"}, {Name: "cell/rows"},
	{Name: "./engine/cmd/logbook", IsPackage: true},
}

// edits each append to a file or create it.
var edits = []struct {
	file    string
	isInput bool
}{
	{"script.py", true},
	{"absent.py", true},
	{"data/deep/rows", true},
	{"data/deep/new", true},
	{"cell/rows", true},
	{"go.mod", true},
	{"docs/pages.go", true},
	{"engine/cmd/logbook/main.go", true},
	{"engine/web/web.go", true},
	{"engine/web/web_plan9.go", true},
	{"engine/web/new.go", true},
	{"engine/web/page/app.js", true},
	{"engine/web/page/new.js", true},

	{"other.py", false},
	{"data/__pycache__/a.pyc", false},
	{"docs/page.md", false},
	{"engine/web/web_test.go", false},
	{"engine/web/README.md", false},
	{"engine/unused/unused.go", false},
}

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
