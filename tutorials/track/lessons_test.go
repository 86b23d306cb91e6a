package track

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The notebook of an incident stores a failing verdict, which counts only after the reader has changed a cell.
func TestAnIncidentFailsOnlyOnceEdited(t *testing.T) {
	const name = "26-billed-twice"
	dir := newProject(t)
	require.NoError(t, os.CopyFS(filepath.Join(dir, "tutorials", name), os.DirFS(filepath.Join("..", name))))
	incident := func() Lesson {
		all, err := Lessons(dir)
		require.NoError(t, err)
		return all[len(all)-1]
	}
	assert.True(t, incident().HasExercise)
	assert.Equal(t, NotBegun, incident().Exercise)

	notebook := filepath.Join(dir, "notebooks", name+".ipynb")
	data, err := os.ReadFile(notebook)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(notebook, []byte(strings.Replace(string(data), "ProducerLinger(0)", "ProducerLinger(1)", 1)), 0o644))
	assert.Equal(t, Failing, incident().Exercise)
}

func TestDamagedCopiesAreKeptAndNamed(t *testing.T) {
	const half = `{"cells": [{"source": "my answer`
	dir := newProject(t)
	writeFile(t, filepath.Join(dir, "tutorials", "00-tour", "README.md"), "# 00 Tour")
	writeFile(t, filepath.Join(dir, mine, "00-tour.ipynb"), half)
	writeFile(t, filepath.Join(dir, mine, "experiment.ipynb"), "")

	_, err := Start(dir)
	require.NoError(t, err)
	assert.Equal(t, half, readFile(t, dir, mine, "00-tour.ipynb"))
	assert.Equal(t, []string{"00-tour", "experiment"}, Outdated(dir))

	all, err := Lessons(dir)
	require.NoError(t, err)
	assert.Equal(t, "Tour", all[0].Title)
}
