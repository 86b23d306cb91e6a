package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestNotebookStrip(t *testing.T) {
	teacher, err := os.ReadFile("../../../internal/notebook/handout/testdata/teacher.ipynb")
	require.NoError(t, err)
	teacher = bytes.ReplaceAll(teacher, []byte("lab.Grade(checkDouble)"), nil) // it would need a module
	in, out := t.TempDir(), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(in, "ex.ipynb"), teacher, 0o600))
	require.NoError(t, os.Mkdir(filepath.Join(in, "ex-test"), 0o700))
	require.NoError(t, os.Mkdir(filepath.Join(out, "data"), 0o700))
	student := filepath.Join(out, "ex.ipynb")

	stdout, stderr, code := run(t, "", "notebook", "strip", in, out)
	require.Zero(t, code, stderr)
	assert.Contains(t, stdout, "wrote "+student+"; solution cells removed: 3\n")
	assert.Regexp(t, `not copied.*\n.*ex-test\n\nalready there.*\n.*data\n`, stdout)

	stdout, _, _ = run(t, "", "notebook", "strip", in, out)
	assert.Contains(t, stdout, student+" is up to date\n")
	stdout, _, _ = run(t, "", "notebook", "strip", "--json", in, out)
	assert.Contains(t, stdout, `"removed":3,"changed":false`)

	_, stderr, code = run(t, "", "notebook", "strip", out, in)
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, stderr, `has no cell tagged "solution"`)

	_, _, code = run(t, "", "notebook", "strip", in)
	assert.Equal(t, exitUsage, code)
}
