// Package verdict reads a reader's progress from the outputs that are saved in a notebook.
package verdict

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"

	"logbook/internal/notebook/nbtest/expect"
)

// Progress sums up the verdicts of a notebook's exercises.
type Progress string

// The values of Progress.
const (
	NotStarted Progress = "not started"
	InProgress Progress = "in progress" // one exercise has passed, and the other has no verdict
	Failing    Progress = "failing"     // at least one exercise fails
	Passed     Progress = "passed"
)

// Read returns the progress of the notebook at path. The last verdict of each exercise counts. A
// notebook that was cut short, as by a full disk, has none.
func Read(path string) (Progress, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return NotStarted, nil //nolint:nilerr // it was removed, or never copied
	}
	if !json.Valid(data) {
		return NotStarted, nil
	}

	var book struct{ Cells []expect.Cell }
	if err := json.Unmarshal(data, &book); err != nil {
		return "", fmt.Errorf("%s is not a valid notebook: %w", path, err)
	}

	first := NotStarted
	var second Progress
	grades := gradingPattern(book.Cells)
	for _, c := range book.Cells {
		if secondGradeCall.MatchString(c.Text()) {
			second = cmp.Or(cellVerdict(c, grades), second, NotStarted)
		} else {
			first = cmp.Or(cellVerdict(c, grades), first)
		}
	}

	switch {
	case second == "" || second == first:
		return first, nil
	case first == Failing || second == Failing:
		return Failing, nil
	default:
		return InProgress, nil
	}
}

var (
	// verdictText matches what lab.Exercise prints, with the indented lines of a failure.
	verdictText = regexp.MustCompile(`(?m)FAILING: .*(\n  .*)*|NOT STARTED: .*|PASSED$`)
	gradeCall   = regexp.MustCompile(`\.(Grade|Exercise)\(`)
	// function matches the name and the indented body of a function.
	function = regexp.MustCompile(`(?m)^func (\w+)\(.*(\n[ \t].*|\n$)*`)

	// secondGradeCall matches the grading of lesson 31's second exercise. It names the grader,
	// because a cell that a reader added to any lesson may call lab.Grade too. Copies from release
	// 1.5.15 define their own, checkPlanner.
	secondGradeCall = regexp.MustCompile(`(?s)\.Grade\(.*(ReassignmentPlan|checkPlanner)\(`)
)

// gradingPattern matches a call of lab.Exercise, lab.Grade, or a reader's function that calls one.
func gradingPattern(cells []expect.Cell) *regexp.Regexp {
	var pattern strings.Builder
	pattern.WriteString(gradeCall.String())
	for _, c := range cells {
		for _, match := range function.FindAllStringSubmatch(expect.Code(c.Text()), -1) {
			if match[1] != "main" && gradeCall.MatchString(match[0]) {
				pattern.WriteString(`|\b` + match[1] + `\(`)
			}
		}
	}
	return regexp.MustCompile(pattern.String())
}

// cellVerdict returns Passed, Failing or "". A cell that ran before release 1.6 has its verdict
// only as text, which counts if grades matches the cell's code.
func cellVerdict(c expect.Cell, grades *regexp.Regexp) Progress {
	switch verdict := c.Verdict(); {
	case verdict == expect.Passed:
		return Passed
	case verdict == expect.Failing:
		return Failing
	case verdict == "" && grades.MatchString(expect.Code(c.Text())):
		return printedVerdict(c)
	}
	return ""
}

// printedVerdict returns Passed, Failing or "". A verdict may follow the answer's own output on the
// same line.
func printedVerdict(c expect.Cell) (state Progress) {
	var stdout strings.Builder
	for _, o := range c.Outputs {
		if o.Name != "stderr" {
			stdout.WriteString(string(o.Text))
		}
	}
	text := "\n" + stdout.String()

	isStub := false
	for _, at := range verdictText.FindAllStringIndex(text, -1) {
		word, _, _ := strings.Cut(text[at[0]:at[1]], ":")
		startsLine := text[at[0]-1] == '\n'

		switch {
		case word == "FAILING":
			state = Failing
		case word == "PASSED" && startsLine:
			state = Passed
		case state == Failing: // an answer that has timed out goes on printing
		case word == "PASSED" && !isStub:
			state = Passed
		default:
			state = ""
			isStub = true
		}
	}
	return state
}
