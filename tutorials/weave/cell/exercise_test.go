package cell

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEndlessRecursionNamesItsLine(t *testing.T) {
	const (
		start     = "runtime: goroutine stack exceeds 1000000000-byte limit\n"
		helper    = "logbook/mine/exercises/09.helper()\n\t/a/mine/exercises/09/exercise.go:3 +0x1\n"
		recursive = "logbook/mine/exercises/09.answer()\n\t/a/mine/exercises/09/exercise.go:7 +0x1\n"
	)
	for name, trace := range map[string]string{
		"whole":     start + helper + recursive + "...9 frames elided...\n" + recursive,
		"cut short": start + recursive + recursive,
	} {
		_, cause := cutCrash(trace)
		assert.Contains(t, cause, "in answer, at mine/exercises/09/exercise.go:7", name)
	}
}
