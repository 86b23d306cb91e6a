package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
)

func runNotebookTest(t *testing.T, args ...string) (string, error) {
	var out strings.Builder
	root := rootCommand()
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(append([]string{"notebook", "test"}, args...))
	err := root.ExecuteContext(t.Context())
	return out.String(), err
}

func TestNotebookCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("go.mod", []byte("module app\n\ngo 1.27\n"), 0o644))
	require.NoError(t, os.WriteFile("a.ipynb", []byte(`{"nbformat": 4, "cells": [{"cell_type": "code", "source": "!true"}]}`), 0o644))
	run := func(args ...string) (string, error) { return runNotebookTest(t, args...) }
	_, err := run("--check", "a.ipynb")
	require.ErrorContains(t, err, "has no test")
	assert.NoDirExists(t, "a-test")

	out, err := run("missing.ipynb", "a.ipynb")
	require.ErrorContains(t, err, "missing.ipynb")
	assert.Contains(t, out, "note: a.ipynb: no output is stored")
	assert.Contains(t, out, "wrote a-test")
	assert.Contains(t, out, "go test ./a-test\n")

	out, err = run("--check", "a.ipynb")
	require.NoError(t, err)
	assert.Contains(t, out, "is up to date")

	python := `{"nbformat": 4, "metadata": {"kernelspec": {"name": "python3", "language": "python"}}}`
	require.NoError(t, os.WriteFile("b.ipynb", []byte(python), 0o644))
	out, err = run("--check", "./...")
	require.NoError(t, err)
	assert.Regexp(t, `is up to date\nskipped: b.ipynb .*"python3"`, out)

	_, err = run("b.ipynb")
	require.ErrorContains(t, err, "python3")
	_, err = run("a-test")
	require.ErrorContains(t, err, "has no GoNB notebook")

	assert.NotContains(t, out, "is gone")
	require.NoError(t, os.Rename("a.ipynb", "c.ipynb"))
	for _, args := range [][]string{{"c.ipynb"}, {"--check", "./..."}, {"--check", ".", "."}} {
		out, err = run(args...)
		require.NoError(t, err)
		assert.Equal(t, 1, strings.Count(out, "is gone, but its test is still in a-test"), out)
	}
}

func TestNotebookInANestedModule(t *testing.T) {
	const (
		notebook = `{"nbformat": 4, "cells": [{"cell_type": "code", "source": "!true"}]}`
		step     = "CI needs the step: go -C 'week 1' test ./..."
	)
	t.Chdir(t.TempDir())
	require.NoError(t, os.CopyFS(".", fstest.MapFS{
		"go.mod":         {Data: []byte("module app\n\ngo 1.27\n")},
		"a.ipynb":        {Data: []byte(notebook)},
		"week 1/b.ipynb": {Data: []byte(notebook)},
	}))
	_, err := runNotebookTest(t, "./...")
	require.ErrorContains(t, err, "rename that directory")
	assert.NotContains(t, err.Error(), "go mod init")

	require.NoError(t, os.WriteFile("week 1/go.mod", []byte("module week\n\ngo 1.27\n"), 0o644))
	out, err := runNotebookTest(t, "./...")
	require.NoError(t, err)
	assert.Contains(t, out, step)

	out, err = runNotebookTest(t, "--check", "./...")
	require.ErrorContains(t, err, "week 1/b.ipynb has no test")
	assert.Contains(t, out, step)

	_, err = runNotebookTest(t, "week 1/b.ipynb")
	require.NoError(t, err)
	out, err = runNotebookTest(t, "--check", "./...")
	require.NoError(t, err)
	assert.Contains(t, out, step)
}

func TestNotebookSolvedFlag(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it compiles and vets a notebook three times")
	t.Chdir(t.TempDir())
	require.NoError(t, os.CopyFS(".", fstest.MapFS{
		"go.mod":  {Data: []byte("module app\n\ngo 1.27\n")},
		"a.ipynb": {Data: []byte(`{"nbformat": 4, "cells": [{"cell_type": "code", "source": "!true"}]}`)},
	}))

	for _, c := range []struct {
		flag   string
		solved bool
	}{{"--solved", true}, {"--check=false", true}, {"--solved=false", false}} {
		_, err := runNotebookTest(t, c.flag, "a.ipynb")
		require.NoError(t, err)
		_, err = runNotebookTest(t, "--check", "a.ipynb")
		require.NoError(t, err)
		_, err = runNotebookTest(t, "--check", "--solved", "a.ipynb")
		assert.Equal(t, c.solved, err == nil, "after %s: %v", c.flag, err)
	}
}
