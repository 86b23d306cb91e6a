package lab_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/lab"
	"logbook/internal/notebook/nbtest/runner"
	"logbook/internal/race"
	"logbook/internal/slowgrader"
)

func TestExerciseVerdicts(t *testing.T) {
	var nothing []int
	for want, check := range map[string]func(t lab.T){
		"NOT STARTED: write find\n": func(lab.T) { panic(lab.YourTurn("write find")) },
		"PASSED\n":                  func(t lab.T) { require.Equal(t, 1, 1) },
		"FAILING: Not equal:\n  expected: 1\n  actual  : -1\n  one comes first\n": func(t lab.T) { require.Equal(t, 1, -1, "one comes first"); panic("not reached") },
		"FAILING: An error is expected but got nil.\n":                            func(t lab.T) { assert.Error(t, nil); assert.Equal(t, 1, 2) },
		"FAILING: panic: runtime error: index out of range [3] with length 0\n":   func(lab.T) { _ = nothing[3] },
		"FAILING: the check failed without a message\n":                           func(t lab.T) { t.FailNow() },
	} {
		assert.Equal(t, want, captureStdout(t, func() { lab.Exercise(check) }))
	}
	assert.Equal(t, "PASSED\n", captureStdout(t, func() { lab.Exercise(func(t lab.T) { require.NoError(t, t.Context().Err()); t.Helper() }) }))
	var _ lab.T = t
}

func TestGraderErrorIsPrintedWithoutDecoration(t *testing.T) {
	err := errors.New("offset 3 is lost")
	const want = `FAILING: offset 3 is lost`
	assert.Equal(t, want, strings.TrimSpace(captureStdout(t, func() { lab.Grade(func() error { return err }) })))
	assert.Equal(t, want, strings.TrimSpace(captureStdout(t, func() { lab.Exercise(func(t lab.T) { require.NoError(t, err) }) })))
}

func TestExerciseThatNeverReturnsFails(t *testing.T) {
	out := captureStdout(t, func() {
		synctest.Test(t, func(*testing.T) { lab.Exercise(func(t lab.T) { <-t.Context().Done() }) })
	})
	require.Contains(t, out, fmt.Sprint("FAILING: timed out after ", race.Slowdown*30*time.Second))
}

func TestOnlyTheExerciseOfASlowGraderGetsMoreTime(t *testing.T) {
	const short, long = race.Slowdown * 30 * time.Second, race.Slowdown * 5 * time.Minute
	for _, c := range []struct {
		slow         bool
		needs, takes time.Duration
		want         string
	}{
		{true, long - time.Second, long - time.Second, "PASSED"},
		{true, 2 * long, long, fmt.Sprint("FAILING: timed out after ", long)},
		{false, 2 * short, short, fmt.Sprint("FAILING: timed out after ", short)},
	} {
		check := func(t lab.T) {
			done := time.After(c.needs)
			time.Sleep(time.Second) // the exercise's timer is running by now
			if c.slow {
				slowgrader.Start()
			}
			select {
			case <-done:
			case <-t.Context().Done():
			}
		}

		out := captureStdout(t, func() {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				lab.Exercise(check)
				assert.Equal(t, c.takes, time.Since(began))
			})
		})
		assert.Contains(t, out, c.want)
	}
}

func TestExerciseReportsItsVerdictToANotebookTest(t *testing.T) {
	file := filepath.Join(t.TempDir(), "verdicts")
	t.Setenv(runner.VerdictsEnv, file)
	read := func() (verdicts []string) {
		grades, err := runner.ReadGrades(file)
		assert.NoError(t, err)
		for _, g := range grades {
			assert.Contains(t, strings.Join(g.Callers, " "), "exercise_test.go:")
			verdicts = append(verdicts, g.Verdict+" "+g.Reason)
		}
		return verdicts
	}

	captureStdout(t, func() {
		lab.Exercise(func(lab.T) {
			assert.Equal(t, []string{"FAILING the check did not finish"}, read())
			fmt.Println("FAILING: a disk")
		})
		lab.Grade(func() error { return errors.New("lost") })
		lab.Grade(func() error { panic(lab.YourTurn("write f")) })
	})
	assert.Equal(t, []string{"PASSED ", "FAILING lost", "NOT STARTED write f"}, read())
}
