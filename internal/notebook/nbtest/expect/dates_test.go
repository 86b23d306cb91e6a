package expect

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestOnlyTheTimeOfTheRunMayChange(t *testing.T) {
	// A bubble's clock starts in 2000.
	dates := strings.NewReplacer(
		"A", "2020/01/01 10:00:00 ", "B", "2020/01/02 10:00:00 ",
		"NOW", "2000/01/01 00:00:01.000123 ", "EAST", "2000/01/01 05:30:00 ",
		"OLD", "1999/12/31 23:59:59 ",
	)
	synctest.Test(t, func(t *testing.T) {
		start := time.Now().Add(time.Second / 2)
		time.Sleep(2 * time.Second)

		for _, c := range []struct {
			cell           Comparison
			saved, printed string
			passes         bool
		}{
			{saved: "A\nB", printed: "A\nB", passes: true},
			{saved: "A\nB", printed: "NOW\nEAST", passes: true},
			{saved: "Ax A", printed: "NOWx A", passes: true},
			{saved: "Ax A", printed: "NOWx B"},
			{saved: "A", printed: "OLD"},
			{saved: "A\nB", printed: "A\nA"},
			{saved: "A\nB", printed: "B\nA"},
			{cell: Comparison{AnyOrder: true}, saved: "A\nB", printed: "B\nA", passes: true},
			{cell: Comparison{AnyOrder: true}, saved: "A\nB", printed: "B\nB"},
			{cell: Comparison{Ignore: []string{"due .*"}}, saved: "due A", printed: "due B", passes: true},
		} {
			saved := Output{Stdout: dates.Replace(c.saved)}
			problem := c.cell.ChangedDate(saved, Output{Stdout: dates.Replace(c.printed)}, start)
			assert.Equal(t, c.passes, problem == "", "%q for %q: %s", c.printed, c.saved, problem)
		}
	})
}
