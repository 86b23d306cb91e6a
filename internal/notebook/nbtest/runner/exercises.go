package runner

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"logbook/internal/notebook/nbtest/expect"
)

// VerdictsEnv names the file to which lab.Exercise appends a Grade in JSON, since a
// cell can print any words.
const VerdictsEnv = "LOGBOOK_TEST_VERDICTS"

// FailingExercise explains why a cell with a failing exercise fails.
const FailingExercise = "its exercise is FAILING; if that is intended, " +
	"give the cell the tag raises-exception"

// A Grade is the outcome of a call of lab.Exercise. A call first reports a failure, which
// stands if its process dies.
type Grade struct {
	Call            string // the same in both reports of a call
	Verdict, Reason string
	Callers         []string // as FILE:LINE, innermost first
}

func (g Grade) isFailing() bool { return g.Verdict == expect.Failing }

// ReadGrades returns the last report of each call in a file, which need not exist.
func ReadGrades(name string) (grades []Grade, err error) {
	data, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	index := map[string]int{} // by call
	for line := range strings.Lines(string(data)) {
		var g Grade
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
