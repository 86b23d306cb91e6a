package expect

import (
	"encoding/json"
	"regexp"
	"slices"
	"time"
)

// This file is for make rerun. Generated tests do not include it.

// IsRepeatedBy reports whether a new run of the cell has its saved outcome, apart from what the
// cell's rules and every test ignore. The run began at start, with its scratch directories in lab.
func (c Cell) IsRepeatedBy(again Cell, start time.Time, lab string) bool {
	want := c.Expected()
	got := again.Expected()
	switch {
	case want.Failed != got.Failed || want.Ignored != got.Ignored:
		return false
	case c.Verdict() != "" && c.Verdict() != again.Verdict():
		return false
	case want.Ignored != "":
		return slices.Equal(c.testResults(), again.testResults())
	case (want.RichOnly != nil || got.RichOnly != nil) && !slices.Equal(c.richData(), again.richData()):
		return false
	}

	printed := again.Stored().Output
	rules := Comparison{Ignore: want.Patterns, AnyOrder: want.AnyOrder, MustFail: want.Failed}
	got.redrawn = rules.comparable(printed).mask(want.Patterns).redrawn

	streams := want.Output
	streams.Displays = nil
	matches := func(o Output) bool {
		o = want.Tolerance.Adjust(want.Output, o, want.AnyOrder)
		return slices.Equal(want.Displays, o.Displays) && streams.difference(o, want.AnyOrder) == ""
	}
	if !matches(got.Output) && !matches(got.withLabOf(want.Output, lab)) {
		return false
	}
	return rules.ChangedDate(c.Stored().Output, printed, start) == ""
}

var testResult = regexp.MustCompile(`(?m)^--- \w+: \S+|^Benchmark\w*`)

// testResults returns the tests and benchmarks that a cell has run, without their times.
func (c Cell) testResults() []string {
	return slices.Sorted(slices.Values(testResult.FindAllString(c.Stored().Stdout, -1)))
}

// richData returns the outputs that have no text version, however their lines are stored.
func (c Cell) richData() (list []string) {
	for _, o := range c.Outputs {
		if o.Data == nil || o.Data["text/plain"] != nil || o.Metadata[VerdictKey] != nil {
			continue
		}

		data := map[string]any{}
		for kind, raw := range o.Data {
			var text String
			data[kind] = raw
			if json.Unmarshal(raw, &text) == nil {
				data[kind] = text
			}
		}
		canonical, _ := json.Marshal(data) // it was read as JSON
		list = append(list, string(canonical))
	}
	return list
}
