package expect

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// VerdictLine matches the line with which package testing reports a verdict, and the test.
var VerdictLine = regexp.MustCompile(`--- (PASS|FAIL|SKIP): (\S+) \(`)

var testStart = regexp.MustCompile(`=== RUN +(\S+)`)

// ReadVerdicts returns PASS, FAIL or SKIP for each test and subtest in a cell's output. One
// that started and did not finish has failed.
func ReadVerdicts(printed string) map[string]string {
	verdicts := map[string]string{}
	for _, match := range VerdictLine.FindAllStringSubmatch(printed, -1) {
		if verdicts[match[2]] != "FAIL" { // -test.count repeats a test
			verdicts[match[2]] = match[1]
		}
	}
	for _, match := range testStart.FindAllStringSubmatch(printed, -1) {
		if verdicts[match[1]] == "" {
			verdicts[match[1]] = "FAIL"
		}
	}
	return verdicts
}

// SavedVerdicts returns the outermost tests that passed and the innermost that failed,
// which imply the verdicts of the others.
func SavedVerdicts(printed string, withSubtests bool) (passed, failed []string) {
	verdicts := ReadVerdicts(printed)
	for _, test := range slices.Sorted(maps.Keys(verdicts)) {
		isParent := func(other string) bool { return Within(test, other) }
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

// Within reports whether test is parent or one of its subtests.
func Within(test, parent string) bool { return strings.HasPrefix(test+"/", parent+"/") }
