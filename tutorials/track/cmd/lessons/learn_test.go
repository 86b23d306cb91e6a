package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWatchSeesEachSaveByRenaming(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, fstest.MapFS{"04/exercise.go": {}, "09/exercise.go": {}}))
	saves, err := watch(t.Context(), root, []*exercise{{File: "04/exercise.go"}, {File: "09/exercise.go"}})
	require.NoError(t, err)

	for _, number := range []string{"04", "09", "04"} {
		file := filepath.Join(root, number, "exercise.go")
		require.NoError(t, os.WriteFile(file+".new", nil, 0o600))
		require.NoError(t, os.Rename(file+".new", file))
		for <-saves != number { //nolint:revive // after a stall, the last save may be reported twice
		}
	}
}

func TestDebounceReportsASaveOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events, saves := make(chan fsnotify.Event), make(chan string, 9)
		go debounce(t.Context(), events, nil, saves)

		events <- fsnotify.Event{Name: "04/exercise.go", Op: fsnotify.Rename}
		events <- fsnotify.Event{Name: "04/exercise.go", Op: fsnotify.Create}
		events <- fsnotify.Event{Name: "05/.#exercise.go", Op: fsnotify.Create}
		events <- fsnotify.Event{Name: "05/exercise.go~", Op: fsnotify.Write}
		events <- fsnotify.Event{Name: "05/exercise.go", Op: fsnotify.Chmod}
		synctest.Sleep(time.Minute)

		require.Len(t, saves, 1)
		assert.Equal(t, "04", <-saves)
	})
}

func TestReadKeysLeavesOutArrows(t *testing.T) {
	var got []rune
	for key := range readKeys(io.MultiReader(strings.NewReader("l9"), strings.NewReader("\x1b[B"), strings.NewReader("\r"))) {
		got = append(got, key)
	}
	assert.Equal(t, "l9\r", string(got))
}

func TestEveryExerciseHasItsTaskAndFitsTheScreen(t *testing.T) {
	const root = "../../../.."
	templates, err := filepath.Glob(root + "/tutorials/*/exercise.go.txt")
	require.NoError(t, err)
	l, err := newLearner(root, "01")
	require.NoError(t, err)
	require.Len(t, l.exercises, len(templates))

	for _, e := range l.exercises {
		l.open(e)
		e.hints = len(e.task.Hints)
		assert.Positive(t, e.hints, e.Number)
		assert.Contains(t, e.task.Solution, "func ", e.Number)
		assert.NotRegexp(t, `(?m)^.{81}|\]\(\.|<details|`+"```", l.screen(80), e.Number)
	}
	assert.NotRegexp(t, `(?m)^.{81}`, l.list())
}
