package expect

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A Comparison is the output that a cell must print, and the rules for comparing it.
type Comparison struct {
	Want      Output
	Ignore    []string // regular expressions for the parts of lines that are not compared
	AnyOrder  bool
	Tolerance Tolerance
	MustFail  bool // of its standard error, only the message of a panic counts
}

var panicAfterProgress = regexp.MustCompile(`\r(panic: |fatal error: )`)

// comparable returns what the cell printed in the form of its stored output.
func (c Comparison) comparable(printed Output) Output {
	if !c.AnyOrder && strings.ContainsAny(printed.Stdout, "\r\b") {
		printed.Stdout = liftDisplays(printed.Stdout, c.Want.Displays)
	}
	printed.redrawn = append(redrawnLines(printed.Stdout), redrawnLines(printed.Stderr)...)
	if c.MustFail {
		printed.Stderr = panicAfterProgress.ReplaceAllString(printed.Stderr, "\n$1")
	}

	printed = printed.normalize(c.MustFail)
	if c.MustFail && c.Want.Stderr == "" {
		printed.Stderr = ""
	}
	return printed
}

// Compare returns what a cell printed as it was compared, and its first difference or "". The
// cell's scratch directories were in lab.
func (c Comparison) Compare(printed Output, lab string) (got Output, problem string) {
	printed = c.comparable(printed)

	// The cell's own patterns may already cover the scratch directories.
	got = printed.mask(c.Ignore)
	if c.Want.difference(got, c.AnyOrder) == "" {
		return got, ""
	}
	got = printed.withLabOf(c.Want, lab).mask(c.Ignore)
	got = c.Tolerance.Adjust(c.Want, got, c.AnyOrder)
	return got, c.Want.difference(got, c.AnyOrder)
}

// HasRedrawn reports whether the line that a problem quotes from o was redrawn.
func (o Output) HasRedrawn(problem string) bool {
	return slices.ContainsFunc(o.redrawn, func(line string) bool {
		return strings.Contains(problem, fmt.Sprintf("got: %q", line))
	})
}
