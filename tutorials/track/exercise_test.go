package track

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	retentionStub = "tutorials/04-segments/exercise.go.txt"
	retentionFile = "mine/exercises/04/exercise.go"
)

func TestExerciseFileIsUpdatedButNoEditIsLost(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, fstest.MapFS{retentionStub: {}}))
	read := func(name string) string {
		data, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		return string(data)
	}
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	release := func(stub string) []string {
		write(retentionStub, stub)
		made, err := Start(root)
		require.NoError(t, err)
		return made
	}

	assert.Equal(t, []string{retentionFile}, release("first\n"))
	assert.Empty(t, release("first\n"))
	assert.Equal(t, []string{retentionFile}, release("second\n"))
	assert.True(t, strings.HasSuffix(read(retentionFile), "\n\nsecond\n"))

	for i, lesson := range []string{"04", "exercises/04"} {
		edited := read(retentionFile) + "answer\n"
		write(retentionFile, edited)
		assert.Empty(t, Outdated(root))
		assert.Empty(t, release(lesson+"\n"))
		assert.Equal(t, edited, read(retentionFile))
		assert.Equal(t, []string{"exercises/04"}, Outdated(root))

		now := time.Unix(int64(i), 0)
		restored, err := Reset(root, lesson, now)
		require.NoError(t, err)
		assert.Equal(t, []string{retentionFile}, restored)
		assert.Equal(t, edited, read("mine/old/"+now.Format("2006-01-02-150405")+"/exercises/04/exercise.go.txt"))
		assert.Empty(t, Outdated(root))
	}

	for _, own := range []string{"", "package exercise\n"} {
		write(retentionFile, own)
		assert.Empty(t, release("last\n"))
		assert.Equal(t, own, read(retentionFile))
		assert.Empty(t, Outdated(root))
	}
}

func TestExerciseCountsEitherWay(t *testing.T) {
	const verdict = `{"cells": [{"source": "lab.Grade(f)", "outputs": [{"text": "%s"}]}]}`
	files := fstest.MapFS{"go.mod": {Data: []byte("module logbook\n\ngo 1.27\n")}}
	for name, c := range map[string]struct{ notebook, test string }{
		"01-framing-bytes":   {"PASSED", "t.Fail()"},
		"02-append-only-log": {"FAILING: a", ""},
		"03-crashes":         {"", `println("NOT STARTED: a"); t.Fail()`},
		"04-segments":        {"", "t.Fail()"},
		"05-topics":          {"", "does not compile"},
	} {
		dir := "mine/exercises/" + name[:2]
		for file, text := range map[string]string{
			"tutorials/" + name + "/README.md":       "lab.YourTurn(",
			"tutorials/" + name + "/exercise.go.txt": "",
			"mine/" + name + ".ipynb":                strings.Replace(verdict, "%s", c.notebook, 1),
			dir + "/exercise.go":                     "package exercise",
			dir + "/exercise_test.go": "package exercise\nimport \"testing\"\n" +
				"func TestExercise(t *testing.T) { " + c.test + " }",
		} {
			files[file] = &fstest.MapFile{Data: []byte(text)}
		}
	}
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, files))
	t.Setenv("GOWORK", "off")

	lessons, err := Lessons(root)
	require.NoError(t, err)
	require.NoError(t, GradeFiles(t.Context(), root, lessons))
	var states []State
	for _, l := range lessons[:5] {
		states = append(states, l.Exercise)
	}
	assert.Equal(t, []State{Passed, Passed, NotBegun, Failing, Failing}, states)

	next, ok := Next(lessons)
	require.True(t, ok)
	assert.Equal(t, "mine/exercises/03/exercise.go", next.File)

	for i, want := range map[int]Verdict{1: {Passed, "^$"}, 2: {NotBegun, "^NOT STARTED: a$"}, 4: {Failing, "(?s)^mine/.*not compile$"}} {
		got, err := GradeFile(t.Context(), root, lessons[i], false)
		require.NoError(t, err)
		assert.Equal(t, want.State, got.State)
		assert.Regexp(t, want.Output, got.Output)
	}
}

func TestLinkToASolutionNamesItsLaterSteps(t *testing.T) {
	for _, step := range Steps {
		pages, err := filepath.Glob("../" + step.Lesson + "-*/README.md")
		require.NoError(t, err)

		for _, page := range pages {
			data, err := os.ReadFile(page)
			require.NoError(t, err)
			_, rest, found := strings.Cut(string(data), "/solutions/"+step.Part+"/"+step.Part+".go)")
			require.True(t, found, page)

			sentence, _, _ := strings.Cut(rest, ".")
			for _, other := range stepsOf(step.Part) {
				assert.Equal(t, other.Lesson > step.Lesson, strings.Contains(sentence, other.Lesson), page)
			}
		}
	}
}
