package track

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/ipynb"
)

func TestEditedCopiesOfThisVersionAreNotOutdated(t *testing.T) {
	dir := newProject(t)
	created, err := Start(dir)
	require.NoError(t, err)
	for _, file := range created {
		edited := strings.Replace(readFile(t, dir, file), `"source": [`, `"source": ["my note",`, 1)
		require.True(t, ipynb.Edited([]byte(edited)), file)
		require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(edited), 0o644))
	}
	assert.Empty(t, Outdated(dir))
}

// The lesson has a picture, so its copy has other links, and another digest, than the tracked notebook.
func TestEditsOfTheTrackedNotebookDoNotChangeWhatIsOutdated(t *testing.T) {
	const lesson = "![A log](images/log.svg)"
	publish := func(t *testing.T, dir, generated, edit string) {
		writeFile(t, filepath.Join(dir, "notebooks", "00-tour.ipynb"), fmt.Sprintf(
			`{"metadata": {%q: %q}, "cells": [{"cell_type": "markdown", "source": %q}]}`,
			ipynb.DigestKey, ipynb.Digest([]string{lesson + generated}), lesson+generated+edit))
	}

	for _, editBeforeCopy := range []string{"", " an early note"} {
		for _, edit := range []string{"", " a later note"} {
			for release, want := range map[string][]string{"v1": nil, "v2": {"00-tour"}} {
				t.Run(release+editBeforeCopy+edit, func(t *testing.T) {
					dir := t.TempDir()
					publish(t, dir, "v1", editBeforeCopy)
					_, err := Start(dir)
					require.NoError(t, err)
					answered := strings.Replace(readFile(t, dir, mine, "00-tour.ipynb"), "A log", "My answer", 1)
					writeFile(t, filepath.Join(dir, mine, "00-tour.ipynb"), answered)

					publish(t, dir, release, edit)
					assert.Equal(t, want, Outdated(dir))
				})
			}
		}
	}
}

func TestAnEarlierReleasesCopyIsOutdatedBesideAnEditedNotebook(t *testing.T) {
	_, answered := copyFrom12(t)
	dir := projectWith(t, map[string]string{currentName: answered})
	edited := strings.Replace(readFile(t, dir, "notebooks", currentName), `"source": [`, `"source": ["my note",`, 1)
	require.True(t, ipynb.Edited([]byte(edited)))
	writeFile(t, filepath.Join(dir, "notebooks", currentName), edited)

	assert.Equal(t, []string{"21-manual-failover"}, Outdated(dir))
}

func TestResettingAnOutdatedCopyKeepsTheBuildStep(t *testing.T) {
	_, answered := copyFrom12(t)
	dir := projectWith(t, map[string]string{"09-replication.ipynb": answered})
	_, err := Start(dir)
	require.NoError(t, err)
	code := filepath.Join(dir, mine, "replica", "replica.go")
	require.NoError(t, os.WriteFile(code, []byte("my replica"), 0o644))

	restored, err := Reset(dir, Outdated(dir)[0], time.Now())
	require.NoError(t, err)
	assert.Equal(t, []string{"mine/09-replication.ipynb"}, restored)
	assert.Equal(t, "my replica", readFile(t, code))
}

func TestOutdated(t *testing.T) {
	unedited, answered := copyFrom12(t)
	for name, c := range map[string]struct {
		files map[string]string
		want  []string
	}{
		"unedited":         {map[string]string{currentName: unedited}, nil},
		"answered":         {map[string]string{currentName: answered}, []string{"21-manual-failover"}},
		"former name":      {map[string]string{formerName: answered}, []string{"21-manual-failover"}},
		"both names":       {map[string]string{formerName: answered, currentName: answered}, []string{"21-manual-failover"}},
		"without a digest": {map[string]string{currentName: strings.ReplaceAll(answered, ipynb.DigestKey, "other")}, []string{"21-manual-failover"}},
		"contents":         {map[string]string{"contents.ipynb": answered}, []string{"contents"}},
		"merged":           {map[string]string{"24-importing.ipynb": unedited}, []string{"24-importing"}},
		"not lessons":      {map[string]string{"experiment.ipynb": answered, "21-notes.ipynb": answered, "24.ipynb": answered}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			dir := projectWith(t, c.files)
			_, err := Start(dir)
			require.NoError(t, err)
			require.Equal(t, c.want, Outdated(dir))

			for _, name := range c.want {
				_, err = Reset(dir, name, time.Now())
				require.NoError(t, err)
			}
			_, err = Start(dir)
			require.NoError(t, err)
			assert.Empty(t, Outdated(dir))
		})
	}
}
