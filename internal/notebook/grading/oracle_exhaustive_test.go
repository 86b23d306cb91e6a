//go:build exhaustive

package grading

import (
	"fmt"
	"testing"
)

// The three classes differ in how the teacher fills the hidden cases. Together they have each twist
// twice.
func TestManyMarksEqualAPlainRun(t *testing.T) {
	t.Parallel()
	for _, first := range []uint64{100, 114, 128} {
		t.Run(fmt.Sprint(first), func(t *testing.T) { compareWithPlainRuns(t, first, 14) })
	}
}
