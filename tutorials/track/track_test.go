package track

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/ipynb"
)

const root = "../.."

func TestStartersAndSolutionsHaveTheSameJudges(t *testing.T) {
	for _, s := range Steps {
		want, err := os.ReadFile(filepath.Join("starter", s.Part, s.Part+"_test.go"))
		require.NoError(t, err)
		got, err := os.ReadFile(filepath.Join("solutions", s.Part, s.Part+"_test.go"))
		require.NoError(t, err)
		assert.Equal(t, string(want), string(got), s.Part)
		assert.Contains(t, string(want), "func TestLesson"+s.Lesson+"(")
	}
}

// newProject creates a minimal checkout with only the files that Start copies.
func newProject(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "courses [2026]")
	for _, f := range slices.DeleteFunc(starterFiles(root), starterFile.isText) {
		name, err := filepath.Rel(root, f.from)
		require.NoError(t, err)
		writeFile(t, filepath.Join(dir, name), readFile(t, f.from))
	}

	const images = "notebooks/images"
	require.NoError(t, os.CopyFS(filepath.Join(dir, images), os.DirFS(filepath.Join(root, images))))
	return dir
}

func TestStartIgnoresOtherNotebooks(t *testing.T) {
	dir := newProject(t)
	others := []string{"Untitled.ipynb", "04-segments-Copy1.ipynb"}
	for _, name := range others {
		writeFile(t, filepath.Join(dir, "notebooks", name), "")
	}

	_, err := Start(dir)
	require.NoError(t, err)
	for _, name := range others {
		assert.NoFileExists(t, filepath.Join(dir, mine, name))
	}
}

func TestEditorsFilesAreIgnored(t *testing.T) {
	dir := newProject(t)
	const swap = `"](../docs/lessons.md)"`
	writeFile(t, filepath.Join(dir, mine, ".~00-tour.ipynb"), swap)
	for _, lock := range []string{starters + "/log/.#log.go", "mine/frames/.#frames.go"} {
		lock = filepath.Join(dir, lock)
		require.NoError(t, os.MkdirAll(filepath.Dir(lock), 0o755))
		require.NoError(t, os.Symlink("reader@laptop.4242", lock))
	}

	_, err := Start(dir)
	require.NoError(t, err)
	assert.Equal(t, swap, readFile(t, dir, mine, ".~00-tour.ipynb"))

	require.NoError(t, saveSnapshot(dir, Result{Step: Steps[0], State: Passed}))
	assert.FileExists(t, filepath.Join(snapshotDir(dir, Steps[0]), "frames.go.txt"))
}

func TestStartAndReset(t *testing.T) {
	dir := newProject(t)
	inner := filepath.Join(dir, "notebooks", "images")
	found, err := Root(inner)
	require.NoError(t, err)
	assert.Equal(t, dir, found)
	_, err = Root(t.TempDir())
	require.ErrorContains(t, err, "is not in a checkout of the logbook project")
	_, err = Judge(t.Context(), dir, Steps...)
	require.ErrorContains(t, err, "make start")
	_, err = Reset(dir, "04", time.Now())
	require.ErrorContains(t, err, "make start")

	created, err := Start(dir)
	require.NoError(t, err)
	assert.Contains(t, created, "mine/log/log.go")
	assert.Contains(t, created, "mine/04-segments.ipynb")
	begun, err := os.ReadFile(filepath.Join(dir, "mine", "log", "log.go"))
	require.NoError(t, err)
	assert.NotContains(t, string(begun), starters)
	book, err := os.ReadFile(filepath.Join(dir, "mine", "01-framing-bytes.ipynb"))
	require.NoError(t, err)
	assert.Contains(t, string(book), "](../notebooks/images/frames.svg)", "image links are rewritten")

	own := filepath.Join(dir, "mine", "log", "log.go")
	require.NoError(t, os.WriteFile(own, []byte("package log // mine"), 0o644))
	created, err = Start(dir)
	require.NoError(t, err)
	assert.Empty(t, created, "edited files are not overwritten")

	at := time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)
	restored, err := Reset(dir, "02", at)
	require.NoError(t, err)
	assert.Equal(t, []string{"mine/log/log.go"}, restored)
	again, err := os.ReadFile(own)
	require.NoError(t, err)
	assert.Equal(t, string(begun), string(again))
	kept, err := os.ReadFile(filepath.Join(dir, "mine", "old", "2026-11-30-120000", "log", "log.go.txt"))
	require.NoError(t, err)
	assert.Equal(t, "package log // mine", string(kept))
	restored, err = Reset(dir, "03", at)
	require.NoError(t, err)
	assert.Empty(t, restored)
	_, err = Reset(dir, "99", at)
	assert.ErrorContains(t, err, `there is no lesson "99"; choose one of 00, 01,`)
}

func TestStartUpdatesOnlyUneditedNotebooks(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "notebooks"), 0o755))
	own := filepath.Join(dir, "mine", "00-tour.ipynb")
	// start publishes a lesson that was generated with one source and now has another, and returns the reader's copy.
	start := func(generated, source string) string {
		book := fmt.Appendf(nil, `{"metadata": {%q: %q}, "cells": [{"cell_type": "code", "source": %q, "outputs": ["spoiler"]}]}`,
			ipynb.DigestKey, ipynb.Digest([]string{generated}), source)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "notebooks", "00-tour.ipynb"), book, 0o644))
		_, err := Start(dir)
		require.NoError(t, err)
		data, err := os.ReadFile(own)
		require.NoError(t, err)
		return string(data)
	}
	save := func(text string) string {
		require.NoError(t, os.WriteFile(own, []byte(text), 0o644))
		return text
	}
	first := start("v1", "v1")
	assert.NotContains(t, first, "spoiler")
	executed := save(strings.Replace(first, "[]", `["my output"]`, 1))
	assert.Equal(t, executed, start("v1", "v1"))
	assert.Contains(t, start("v2", "v2"), "v2")
	answered := save(strings.Replace(first, "v1", "my answer", 1))
	assert.Equal(t, answered, start("v3", "v3"))

	require.NoError(t, os.Remove(own))
	start("v3", "answered in the tracked notebook")
	assert.Contains(t, start("v4", "v4"), "answered in the tracked notebook")
}

func TestStartNeverReplacesTheReadersExperiment(t *testing.T) {
	dir := newProject(t)
	created, err := Start(dir)
	require.NoError(t, err)
	require.Contains(t, created, "mine/experiment.ipynb")
	copied := readFile(t, dir, mine, "experiment.ipynb")

	tracked := readFile(t, dir, "notebooks", "experiment.ipynb")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "notebooks", "experiment.ipynb"), []byte(strings.ReplaceAll(tracked, "orders", "invoices")), 0o644))
	created, err = Start(dir)
	require.NoError(t, err)
	assert.Empty(t, created, "even an unedited copy may have outputs that a test was generated from")

	restored, err := Reset(dir, "experiment", time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC))
	require.NoError(t, err)
	assert.Equal(t, []string{"mine/experiment.ipynb"}, restored)
	assert.Contains(t, readFile(t, dir, mine, "experiment.ipynb"), "invoices")
	assert.Equal(t, copied, readFile(t, dir, mine, "old", "2026-11-30-120000", "experiment.ipynb"))
}

// Jupyter trusts the copy of the contents only if it is identical to the notebook that was signed.
func TestStartCopiesTheContentsWithTheirOutput(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "notebooks"), 0o755))
	book, err := os.ReadFile("../../notebooks/contents.ipynb")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "notebooks", "contents.ipynb"), book, 0o644))
	_, err = Start(dir)
	require.NoError(t, err)
	assert.Equal(t, string(book), readFile(t, dir, mine, "contents.ipynb"))

	for _, c := range []struct {
		name, old, new string
		replaced       bool
	}{
		{"another release's output", "Playground: tour", "Playground", true},
		{"saved again", `"nbformat": 4`, `"nbformat":  4`, false},
		{"edited", `"source": [`, `"source": ["my note",`, false},
	} {
		copied := strings.ReplaceAll(string(book), c.old, c.new)
		require.NotEqual(t, string(book), copied, c.name)
		require.NoError(t, os.WriteFile(filepath.Join(dir, mine, "contents.ipynb"), []byte(copied), 0o644))
		_, err = Start(dir)
		require.NoError(t, err)

		want := copied
		if c.replaced {
			want = string(book)
		}
		assert.Equal(t, want, readFile(t, dir, mine, "contents.ipynb"), c.name)
	}
}

// Lessons 02 to 04 extend one file. Resetting one restores the snapshot of the step before it.
func TestResetTouchesOnlyItsOwnLesson(t *testing.T) {
	dir := newProject(t)
	_, err := Start(dir)
	require.NoError(t, err)
	own := filepath.Join(dir, "mine", "log", "log.go")
	write := func(text string) { require.NoError(t, os.WriteFile(own, []byte(text), 0o644)) }
	judged := func(lesson string, state State) {
		step, ok := StepOf(lesson)
		require.True(t, ok)
		require.NoError(t, saveSnapshot(dir, Result{Step: step, State: state}))
	}
	holds := func(want string) {
		t.Helper()
		got, err := os.ReadFile(own)
		require.NoError(t, err)
		assert.Equal(t, want, string(got))
	}
	write("half of 02")
	judged("02", Failing)
	_, err = Reset(dir, "04", time.Unix(1, 0))
	require.ErrorContains(t, err, "cannot reset mine/log/log.go: it includes your work on lessons 02 and 03")
	holds("half of 02")

	write("02")
	judged("02", Passed)
	write("02 and 03")
	judged("03", Passed)
	write("02, 03 and half of 04")
	judged("04", Failing)
	judged("03", Passed) // regraded, now with work on 04 in the file
	restored, err := Reset(dir, "04", time.Unix(2, 0))
	require.NoError(t, err)
	assert.Equal(t, []string{"mine/log/log.go"}, restored)
	holds("02 and 03")
	_, err = Reset(dir, "03", time.Unix(3, 0))
	require.NoError(t, err)
	holds("02")
}

// A step that cannot be run is an error, but code that does not compile gets a verdict.
func TestJudgeSeparatesErrorsFromVerdicts(t *testing.T) {
	dir := t.TempDir()
	step := Step{"01", "frames", "records as bytes, and back"}
	write := func(name, text string) {
		file := filepath.Join(dir, filepath.FromSlash(name))
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	}
	judged := func() (Result, error) {
		results, err := Judge(t.Context(), dir, step)
		if err != nil {
			return Result{}, err
		}
		return results[0], nil
	}
	write("mine/frames/frames.go", "package frames\n")
	_, err := judged()
	require.ErrorContains(t, err, "cannot run go test on mine/frames")

	write("go.mod", "module logbook\n")
	_, err = judged()
	require.ErrorContains(t, err, "mine/frames/frames_test.go has no TestLesson01")

	write("mine/frames/frames_test.go", "package frames\n\nimport \"testing\"\n\nfunc TestLesson01(t *testing.T) { t.Run(\"a\", func(*testing.T) {}) }\n")
	r, err := judged()
	require.NoError(t, err)
	assert.Equal(t, Passed, r.State)

	write("mine/frames/frames.go", "package frames\n\nfunc Encode() int { return \"\" }\n")
	r, err = judged()
	require.NoError(t, err)
	assert.Equal(t, Failing, r.State)
	assert.Contains(t, r.Output, "frames.go:3")
}

func TestReadTestEvents(t *testing.T) {
	var r Result
	require.NoError(t, r.read(strings.NewReader(`{"Action":"run","Test":"TestLesson01/a_b"}
{"Action":"output","Test":"TestLesson01/a_b","Output":"=== RUN   TestLesson01/a_b\n"}
{"Action":"output","Test":"TestLesson01/a_b","Output":"    frames.go:59: it is wrong\n"}
{"Action":"output","Test":"TestLesson01/a_b","Output":"          after these steps:\n"}
{"Action":"output","Test":"TestLesson01/a_b","Output":"    --- FAIL: TestLesson01/a_b (0.00s)\n"}
{"Action":"fail","Test":"TestLesson01/a_b"}
{"Action":"pass","Test":"TestLesson01/c"}
{"Action":"skip","Test":"TestLesson01/d"}
{"Action":"fail","Test":"TestLesson01"}
`)))
	assert.Equal(t, []Check{{"a b", Failing, "it is wrong\n  after these steps:"}, {"c", Passed, ""}, {"d", NotBegun, ""}}, r.Checks)
	assert.Equal(t, 1, r.Held())
	assert.Error(t, (&Result{}).read(strings.NewReader("no json")))
}

func TestProcessExitFailsTheRunningCheck(t *testing.T) {
	for output, want := range map[string]string{
		"panic: boom\n\t/home/ann/log book/mine/frames/frames.go:34 +0x25\n":                           "the process crashed: panic: boom, at frames.go:34",
		"too deep\nfatal error: stack overflow\n\nruntime stack:\n\t/go/src/runtime/panic.go:1 +0x5\n": "the process crashed: fatal error: stack overflow",
		"2026/12/23 22:59:56 bad\n": "the process exited during this check: does your code call os.Exit or log.Fatal?\n2026/12/23 22:59:56 bad",

		"judge sends: A\njudge sends: B\npanic: boom\n": "the process crashed: panic: boom\n" +
			"the grader last sent B",
	} {
		var r Result
		var events strings.Builder
		write := json.NewEncoder(&events)
		for _, e := range []event{{Action: "run", Test: "TestLesson01/a"}, {Action: "pass", Test: "TestLesson01/a"}, {Action: "run", Test: "TestLesson01/b_c"}} {
			require.NoError(t, write.Encode(e))
		}
		for line := range strings.Lines(output) {
			require.NoError(t, write.Encode(event{Action: "output", Test: "TestLesson01/b_c", Output: line}))
		}
		require.NoError(t, write.Encode(event{Action: "fail"}))
		require.NoError(t, r.read(strings.NewReader(events.String())))
		assert.Equal(t, []Check{{"a", Passed, ""}, {"b c", Failing, want}}, r.Checks)
	}
}

func TestLessonsReportExerciseState(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(dir, "tutorials"), os.DirFS("..")))
	all, err := Lessons(dir)
	require.NoError(t, err)
	require.Greater(t, len(all), 15)
	assert.Equal(t, "00", all[0].Number)
	assert.NotEmpty(t, all[0].Title)
	assert.Equal(t, "Segments", all[4].Title)
	assert.True(t, all[4].HasExercise)
	assert.False(t, all[13].HasExercise)
	for text, want := range map[string]State{`"NOT STARTED\n"`: NotBegun, `"FAILING: no\n"`: Failing, `"PASSED\n"`: Passed, `"something else"`: NotBegun} {
		file := filepath.Join(t.TempDir(), "n.ipynb")
		require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `{"cells":[{"source":"lab.Grade(f)","outputs":[{"text":[%s]}]},{}]}`, text), 0o644))
		got, err := readVerdict(file)
		require.NoError(t, err)
		assert.Equal(t, want, got, text)
	}
}
