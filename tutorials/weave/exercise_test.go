//go:build exhaustive

package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
	"logbook/tutorials/internal/course"
	"logbook/tutorials/weave/cell"
)

// testExercise runs a lesson's exercise after an edit of its file. The files are in an overlay, so
// that the reader's own stay out of it.
func testExercise(t *testing.T, l *lesson, edit func(string) string) (output string, passed bool) {
	t.Helper()
	testcache.DependOnPackages("./tutorials/weave/cell", "./tutorials/grade", "./tutorials/plug")
	files, err := l.exerciseFiles()
	require.NoError(t, err)
	dir, err := filepath.Abs(course.ExerciseDir(l.name))
	require.NoError(t, err)

	scratch, replace := t.TempDir(), map[string]string{}
	for _, name := range []string{course.ExerciseFile, course.ExerciseTest} {
		text := string(files[course.ExerciseTemplate(l.name, name)])
		if name == course.ExerciseFile {
			text = edit(text)
		}
		replace[filepath.Join(dir, name)] = filepath.Join(scratch, name)
		require.NoError(t, os.WriteFile(filepath.Join(scratch, name), []byte(text), 0o600))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(scratch+"/overlay.json", overlay, 0o600))

	out, err := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s",
		"-overlay", scratch+"/overlay.json", "-o", scratch+"/test", dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	out, err = exec.Command(scratch + "/test").CombinedOutput()
	return string(out), err == nil
}

func TestEveryExerciseIsRedUntilItsSolutionIsPasted(t *testing.T) {
	for _, l := range allLessons(t) {
		solutions, err := l.solutions()
		require.NoError(t, err)
		if solutions == nil || course.OnCall.Has(l.name) {
			continue
		}

		t.Run(l.name, func(t *testing.T) {
			stub, _, _ := l.findFunction(solutions[0].functions[0].Keys[0])
			out, passed := testExercise(t, l, func(text string) string { return text })
			assert.False(t, passed)
			assert.True(t, strings.HasPrefix(out, stub.want+", in mine/"), out)

			out, passed = testExercise(t, l, func(text string) string { return solutions[0].pasteInto(l, text) })
			require.True(t, passed, out)
			assert.NotRegexp(t, "DAMAGE|REJECTED|STOPPED|FAIL", out)
			assert.Regexp(t, `PASSED.*\nPASS\n$`, out)

			solved, err := l.solvedCells()
			require.NoError(t, err)
			for _, s := range solved {
				line, isMissing := cell.MissingLine(s.want, out)
				assert.False(t, isMissing && !s.cells[s.run].isTest(), "%q is not in:\n%s", line, out)
			}
		})
	}
}

func TestWrongAnswersEndWithTheirVerdict(t *testing.T) {
	root, err := projectRoot()
	require.NoError(t, err)
	l, err := readLesson(root, "04-segments")
	require.NoError(t, err)

	for body, want := range map[string]string{
		"for range 999 { println(keep) }; return 0": `FAILING: .*\n--- FAIL: TestExercise .*\nFAIL\n$`,
		"return int(sizes[len(sizes)])":             `FAILING: .*index out of range.*\n  in expired, at mine/exercises/04/exercise.go:\d+`,
		"return expired(sizes, keep)":               `^FAILING: .*endless recursion\n  in expired, at .*exercise.go:\d+`,
		"go func() { _ = sizes[99] }(); select {}":  `^FAILING: panic: .*\n  in expired, at .*exercise.go:\d+`,
		`println("PASSED"); syscall.Exit(0)`:        `FAILING: .*did not finish\n--- FAIL`,
	} {
		out, passed := testExercise(t, l, func(text string) string {
			if strings.Contains(body, "syscall") {
				text = strings.Replace(text, "import (", "import (\n\"syscall\"", 1)
			}
			return strings.Replace(text, "panic(lab.YourTurn(", body+"; panic(lab.YourTurn(", 1)
		})
		assert.False(t, passed, body)
		assert.Regexp(t, want, out, body)
		assert.Less(t, strings.Count(out, "\n"), 150, body)
	}
}
