//go:build exhaustive

package grading

import (
	"fmt"
	"testing"
)

// The three classes differ in how the teacher fills the hidden cases.
func TestManyMarksEqualAPlainRun(t *testing.T) {
	for _, first := range []uint64{100, 200, 300} {
		t.Run(fmt.Sprint(first), func(t *testing.T) { compareWithPlainRuns(t, first, 12) })
	}
}
