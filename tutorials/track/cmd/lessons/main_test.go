package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/tutorials/track"
)

func TestLessonNumber(t *testing.T) {
	for typed, want := range map[string]string{
		"":                       "",
		"4":                      "04",
		"oncall":                 "oncall",
		"exercises/4":            "exercises/04",
		"./mine/exercises/04/":   "exercises/04",
		"mine/04-segments.ipynb": "04-segments",
	} {
		assert.Equal(t, want, lessonNumber(typed))
	}
}

func TestAHalfSolvedLessonIsInProgress(t *testing.T) {
	const notebook = `{"cells": [
		{"source": "lab.Grade(fix)", "outputs": [{"text": "PASSED"}]},
		{"source": "lab.Grade(grade.ReassignmentPlan(f))", "outputs": [{"text": %q}]}
	]}`
	for second, want := range map[string]struct {
		word  string
		state track.State
	}{
		"NOT STARTED: a": {"in progress", track.Failing},
		"FAILING: a":     {"failing", track.Failing},
		"PASSED":         {"passed", track.Passed},
	} {
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(dir, fstest.MapFS{
			"tutorials/31-rolling-restart/README.md": {Data: []byte("# 31 Restart")},
			"mine/31-rolling-restart.ipynb":          {Data: fmt.Appendf(nil, notebook, second)},
		}))
		lessons, err := track.Lessons(dir)
		require.NoError(t, err)
		assert.Equal(t, want.state, lessons[len(lessons)-1].Exercise, second)

		var out strings.Builder
		describeLessons(&out, dir, lessons, nil)
		assert.Regexp(t, "(?m)^31  Restart +"+want.word+"$", out.String())
	}
}
