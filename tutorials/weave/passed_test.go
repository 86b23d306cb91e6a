package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// fakePython stands for a kernel in which cells print nothing and declare one input.
const fakePython = `#!/bin/sh
echo >> ../runs
echo '{"Name": "rows.csv"}' >> "$LOGBOOK_TEST_INPUTS"
test ! -e ../broken
`

func TestLessonIsExecutedUntilItPassesAndAfterItsInputsChange(t *testing.T) {
	const readme = "tutorials/90-test/README.md"
	o := project(t, "# 90 A lesson\n\n```go\nimport \"app/used\"\n\n%%\nused.F()\n```\n")
	o.test = true

	appendTo := func(name, text string) {
		name = filepath.Join(o.root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		old, _ := os.ReadFile(name)
		require.NoError(t, os.WriteFile(name, append(old, text...), 0o700))
	}
	isExecuted := func() (bool, error) {
		edit(t, o, "runs", "")
		// A stamp does not vouch for files that have just been written.
		require.NoError(t, filepath.WalkDir(o.root, func(name string, _ fs.DirEntry, _ error) error {
			return os.Chtimes(name, time.Time{}, time.Unix(1e9, 0))
		}))
		err := o.processLesson("90-test")
		return read(t, o, "runs") != "", err
	}
	appendTo("go.mod", "module app\n\ngo 1.27\n")
	appendTo("used/used.go", "package used\n\nfunc F() {}\n")
	appendTo(".build/venv/bin/python", fakePython)

	appendTo("broken", "")
	for range 2 {
		executed, err := isExecuted()
		require.Error(t, err)
		require.True(t, executed)
	}
	require.NoError(t, os.Remove(filepath.Join(o.root, "broken")))

	for _, step := range []struct {
		file, text string
		executes   bool
	}{
		{readme, "", true},
		{readme, "", false},
		{readme, "\nA sentence.\n", false},
		{"unused/unused.go", "package unused\n", false},
		{readme, "\n```go\nconst n = 1\n```\n", true},
		{"used/used.go", "\n", true},
		{"rows.csv", "a\n", true},
		{".build/bin/logbook-kernel", "new", true},
		{"notebooks/kernel/execute.py", "\n", true},
	} {
		appendTo(step.file, step.text)
		executed, err := isExecuted()
		require.NoError(t, err)
		assert.Equal(t, step.executes, executed, "after appending %q to %s", step.text, step.file)
	}

	edit(t, o, readme, strings.Replace(read(t, o, readme), "F()\n```", "F()\n```\n\n```output\n1\n```", 1))
	_, err := isExecuted()
	assert.ErrorContains(t, err, "unexpected cell output")
}
