package runner

import (
	"strings"
	"testing"

	"logbook/internal/notebook/nbtest/expect"

	"github.com/stretchr/testify/assert"
)

// testReport expands +A to a test that passed, -A to one that failed, ~A to one that was skipped,
// and ?A to one that only started.
func testReport(tests string) string {
	return strings.NewReplacer(
		"+", "--- PASS: ", "-", "--- FAIL: ", "~", "--- SKIP: ", "?", "=== RUN   ", " ", " (0s)\n",
	).Replace(tests + " ")
}

func TestCheckVerdicts(t *testing.T) {
	for _, c := range []struct{ saved, now, broken string }{
		{"+A -B", "+A -B", ""},
		{"+A -B", "-A -B", "A"},
		{"+A -B", "-A +B", "A"},
		{"+A -B", "?A", "A"},
		{"+A -B", "~A -B", ""},
		{"-A +B", "-A", "B"},
		{"+A ?B", "+A ?B", ""},
		{"+A +A/1 -B", "+A +A/2 -B", ""},
		{"-A -A/x +A/xy", "-A -A/x -A/xy", "A/xy"},
		{"-A -A/x +A/y", "-A", "A/y"},
		{"-A -A/x +A/y -B", "~A -B", ""},
		{"-A -A/x", "-A -A/x -A/y", "A/y"},
		{"-A", "-A -B", "B"},
		{"", "-A -B", ""},
	} {
		cell := &cell{}
		cell.passed, cell.failed = expect.SavedVerdicts(testReport(c.saved), true)
		broken := ""
		if err := cell.checkVerdicts("TestCell1", testReport(c.now)); err != nil {
			broken, _, _ = strings.Cut(err.Error(), " ")
		}
		assert.Equal(t, c.broken, broken, "saved %s, now %s", c.saved, c.now)
	}
}

func TestSubtestsMayVary(t *testing.T) {
	cell := &cell{}
	cell.passed, cell.failed = expect.SavedVerdicts(testReport("-A +A/1 -A/2 +B"), false)
	assert.NoError(t, cell.checkVerdicts("TestCell1", testReport("-A -A/1 -A/3 +B")))
	assert.Error(t, cell.checkVerdicts("TestCell1", testReport("-A -B")))
}
