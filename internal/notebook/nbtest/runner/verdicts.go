package runner

import (
	"errors"
	"flag"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/nbtest/expect"
)

// checkVerdicts returns an error for the failures in a %test cell that the tag raises-exception
// does not account for. It leaves out those that a test other than name reports.
func (c *cell) checkVerdicts(name, printed string) error {
	var broken []string
	verdicts := expect.ReadVerdicts(printed)
	for _, test := range c.passed {
		isMissing := verdicts[test] == "" && c.selects(test) && !isSkipped(verdicts, test)
		if isMissing || verdicts[test] == "FAIL" {
			broken = append(broken, test)
		}
	}

	// A cell whose arguments leave out -test.v saves only its failures.
	_, failed := expect.SavedVerdicts(printed, true)
	for _, test := range failed {
		isKnown := slices.ContainsFunc(slices.Concat(c.failed, broken), func(known string) bool {
			return expect.Within(test, known) || expect.Within(known, test)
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

// isSkipped reports whether a test or one of its parents was skipped.
func isSkipped(verdicts map[string]string, test string) bool {
	for parent, verdict := range verdicts {
		if verdict == "SKIP" && expect.Within(test, parent) {
			return true
		}
	}
	return false
}

// runsFailure reports whether the flags of go test let the saved failure happen.
func (c *cell) runsFailure() bool {
	return c.failed == nil || slices.ContainsFunc(c.failed, c.selects)
}

// selects reports whether -run and -skip let a test or subtest run in the cell's process.
func (c *cell) selects(test string) bool {
	run := c.translate(flag.Lookup("test.run").Value.String())
	skip := c.translate(flag.Lookup("test.skip").Value.String())
	return matchesTest(run, test, true) && (skip == "" || !matchesTest(skip, test, false))
}

// matchesTest matches a test as package testing does. If partly is set, the pattern may go on
// to name subtests of it.
func matchesTest(pattern, test string, partly bool) bool {
	names := strings.Split(test, "/")
	pattern = strings.ReplaceAll(pattern, " ", "_")
	return slices.ContainsFunc(splitPattern(pattern, '|'), func(alternative string) bool {
		for i, level := range splitPattern(alternative, '/') {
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
