package runner

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// A cell can print any words, so lab.Exercise also reports its verdict in two other ways.
const (
	// NotebookVerdictsEnv names the file to which it appends a NotebookGrade in JSON.
	NotebookVerdictsEnv = "LOGBOOK_TEST_VERDICTS"
	// NotebookVerdictKey holds the verdict in the metadata of an invisible output.
	NotebookVerdictKey = "logbook_verdict"
)

// The verdicts of an exercise.
const (
	NotebookPassed     = "PASSED"
	NotebookFailing    = "FAILING"
	NotebookNotStarted = "NOT STARTED"
)

// NotebookFailingExercise explains why a cell with a failing exercise fails.
const NotebookFailingExercise = "its exercise is FAILING; if that is intended, " +
	"give the cell the tag raises-exception"

// A NotebookGrade is the outcome of a call of lab.Exercise. A call first reports a failure, which
// stands if its process dies.
type NotebookGrade struct {
	Call            string // the same in both reports of a call
	Verdict, Reason string
	Callers         []string // as FILE:LINE, innermost first
}

func (g NotebookGrade) isFailing() bool { return g.Verdict == NotebookFailing }

// NotebookReadGrades returns the last report of each call in a file, which need not exist.
func NotebookReadGrades(name string) (grades []NotebookGrade, err error) {
	data, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	index := map[string]int{} // by call
	for line := range strings.Lines(string(data)) {
		var g NotebookGrade
		if err := json.Unmarshal([]byte(line), &g); err != nil {
			return nil, fmt.Errorf("reading the verdict of an exercise: %w", err)
		}

		if i, ok := index[g.Call]; ok {
			grades[i] = g
		} else {
			index[g.Call] = len(grades)
			grades = append(grades, g)
		}
	}
	return grades, nil
}

// Verdict returns the last verdict that lab.Exercise saved in the cell, or "". Releases before 1.6
// saved none.
func (c NotebookFileCell) Verdict() (verdict string) {
	for _, o := range c.Outputs {
		if saved, ok := o.Metadata[NotebookVerdictKey].(string); ok {
			verdict = saved
		}
	}
	return verdict
}
