package track

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestACopyOfAMergedLessonStaysUntilItIsReset(t *testing.T) {
	const answered = `{"cells": [{"source": "lab.Grade(myAnswer)", "outputs": [{"text": ["PASSED"]}]}]}`
	for _, name := range []string{"24-importing.ipynb", "24-from-another-system.ipynb"} {
		dir := projectWith(t, map[string]string{name: answered, "19-migration.ipynb": "my other answer"})
		_, err := Start(dir)
		require.NoError(t, err)
		lessons, err := Lessons(dir)
		require.NoError(t, err)
		assert.Contains(t, lessons, Lesson{Number: "24", Title: "(now part of lesson 19)", Exercise: Passed, Path: "mine/24-importing.ipynb", HasExercise: true})

		_, err = Reset(dir, "24", time.Now())
		require.NoError(t, err)
		assert.Empty(t, mergedCopies(dir))
		assert.Equal(t, []string{answered}, backups(t, dir))
		assert.Equal(t, "my other answer", readFile(t, dir, mine, "19-migration.ipynb"))
	}
}
