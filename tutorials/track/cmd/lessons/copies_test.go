package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/ipynb"
)

func TestDescribeOutdated(t *testing.T) {
	var out strings.Builder
	describeOutdated(&out, "/lessons", nil)
	assert.Empty(t, out.String())

	describeOutdated(&out, "/lessons", []string{"09-replication", "24-from-another-system"})
	assert.Contains(t, out.String(), "mine/09-replication.ipynb has a newer version: make reset N=09-replication\n")
	assert.Contains(t, out.String(), "is now part of 19-migration: make reset N=24-from-another-system\n")
	assert.Contains(t, out.String(), "in /lessons.")
}

func TestDamagedCopyIsNotCalledUsable(t *testing.T) {
	for _, text := range []string{"", `{"cells": [`} {
		dir := t.TempDir()
		assert.NoError(t, os.CopyFS(dir, fstest.MapFS{"mine/00-tour.ipynb": {Data: []byte(text)}}))

		var out strings.Builder
		describeOutdated(&out, dir, []string{"00-tour"})
		assert.Regexp(t, "^mine/00-tour.ipynb is damaged.*make reset N=00-tour\n$", out.String())
	}
}

func TestReplacedCopyIsNamed(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(dir+"/notebooks", 0o755))
	release := func(name, from string) string {
		data, err := os.ReadFile("../../../../notebooks/" + from + ".ipynb")
		require.NoError(t, err)
		if ipynb.Edited(data) {
			t.Skipf("notebooks/%s.ipynb has been edited", from)
		}
		require.NoError(t, os.WriteFile(dir+"/notebooks/"+name+".ipynb", data, 0o644))

		var out strings.Builder
		_, err = updateCopies(&out, dir)
		require.NoError(t, err)
		return out.String()
	}

	assert.Empty(t, release("00-tour", "00-tour"))
	assert.Empty(t, release("03-crashes", "03-crashes"))
	assert.Contains(t, release("00-tour", "05-topics"), ":\n  mine/00-tour.ipynb\nTheir")
	assert.Empty(t, release("00-tour", "05-topics"))
}
