package runner

import (
	"errors"
	"flag"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var notebookTestStart = regexp.MustCompile(`=== RUN +(\S+)`)

// notebookVerdicts returns PASS, FAIL or SKIP for each test and subtest in a cell's output. One
// that started and did not finish has failed.
func notebookVerdicts(printed string) map[string]string {
	verdicts := map[string]string{}
	for _, match := range notebookVerdict.FindAllStringSubmatch(printed, -1) {
		if verdicts[match[2]] != "FAIL" { // -test.count repeats a test
			verdicts[match[2]] = match[1]
		}
	}
	for _, match := range notebookTestStart.FindAllStringSubmatch(printed, -1) {
		if verdicts[match[1]] == "" {
			verdicts[match[1]] = "FAIL"
		}
	}
	return verdicts
}

// notebookSavedVerdicts returns the outermost tests that passed and the innermost that failed,
// which imply the verdicts of the others.
func notebookSavedVerdicts(printed string, withSubtests bool) (passed, failed []string) {
	verdicts := notebookVerdicts(printed)
	for _, test := range slices.Sorted(maps.Keys(verdicts)) {
		isParent := func(other string) bool { return notebookWithin(test, other) }
		switch {
		case !withSubtests && strings.Contains(test, "/"):
		case verdicts[test] == "PASS" && !slices.ContainsFunc(passed, isParent):
			passed = append(passed, test)
		case verdicts[test] == "FAIL":
			failed = append(slices.DeleteFunc(failed, isParent), test)
		}
	}
	return passed, failed
}

// notebookWithin reports whether test is parent or one of its subtests.
func notebookWithin(test, parent string) bool { return strings.HasPrefix(test+"/", parent+"/") }

// checkVerdicts returns an error for the failures in a %test cell that the tag raises-exception
// does not account for. It leaves out those that a test other than name reports.
func (c *notebookCell) checkVerdicts(name, printed string) error {
	var broken []string
	verdicts := notebookVerdicts(printed)
	for _, test := range c.passed {
		isMissing := verdicts[test] == "" && c.selects(test) && !notebookSkipped(verdicts, test)
		if isMissing || verdicts[test] == "FAIL" {
			broken = append(broken, test)
		}
	}

	// A cell whose arguments leave out -test.v saves only its failures.
	_, failed := notebookSavedVerdicts(printed, true)
	for _, test := range failed {
		isKnown := slices.ContainsFunc(slices.Concat(c.failed, broken), func(known string) bool {
			return notebookWithin(test, known) || notebookWithin(known, test)
		})
		if c.failed != nil && !isKnown {
			broken = append(broken, test)
		}
	}

	broken = slices.DeleteFunc(broken, func(test string) bool {
		top, _, _ := strings.Cut(test, "/")
		return top != name && slices.Contains(c.tests, top)
	})
	if len(broken) == 0 {
		return nil
	}

	problem := strings.Join(broken, ", ") +
		" did not pass, and the tag raises-exception covers only the saved failures"
	if strings.Contains(problem, "/") {
		problem += "; if the subtests vary between runs, add to the cell: // test: output varies"
	}
	return errors.New(problem)
}

// notebookSkipped reports whether a test or one of its parents was skipped.
func notebookSkipped(verdicts map[string]string, test string) bool {
	for parent, verdict := range verdicts {
		if verdict == "SKIP" && notebookWithin(test, parent) {
			return true
		}
	}
	return false
}

// runsFailure reports whether the flags of go test let the saved failure happen.
func (c *notebookCell) runsFailure() bool {
	return c.failed == nil || slices.ContainsFunc(c.failed, c.selects)
}

// selects reports whether -run and -skip let a test or subtest run in the cell's process.
func (c *notebookCell) selects(test string) bool {
	run := c.translate(flag.Lookup("test.run").Value.String())
	skip := c.translate(flag.Lookup("test.skip").Value.String())
	return notebookMatches(run, test, true) && (skip == "" || !notebookMatches(skip, test, false))
}

// notebookMatches matches a test as package testing does. If partly is set, the pattern may go on
// to name subtests of it.
func notebookMatches(pattern, test string, partly bool) bool {
	names := strings.Split(test, "/")
	pattern = strings.ReplaceAll(pattern, " ", "_")
	return slices.ContainsFunc(notebookSplitPattern(pattern, '|'), func(alternative string) bool {
		for i, level := range notebookSplitPattern(alternative, '/') {
			if i == len(names) {
				return partly
			}
			if matches, _ := regexp.MatchString(level, names[i]); !matches {
				return false
			}
		}
		return true
	})
}
