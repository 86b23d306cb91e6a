//go:build exhaustive

package trial

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A search is a sample, so it may miss a mistake that Replay shows. It must pass the right rules, and find the usual wrong ones.
func TestSearch(t *testing.T) {
	usual := []string{
		"09 leader", "09 majority", "09 average", "10 longest", "10 first alive", "10 in sync, or else any",
		"11 leader's end", "11 own end", "11 one too many",
	}
	for _, a := range answers {
		if a.want != Kept && !slices.Contains(usual, a.name) {
			continue
		}
		r := a.trial.Search(40)
		assert.NoError(t, r.Err, a.name)
		assert.Equal(t, a.want, r.Verdict, "%s: %s", a.name, r.Detail)
		assert.LessOrEqual(t, len(r.steps), 10, "%s: the schedule is too long to read", a.name)
	}
}

func TestEndlessLoopIsReported(t *testing.T) {
	release := make(chan struct{})
	defer close(release)
	r := Truncation(func([]int, int, int) int { <-release; return 0 }).Replay()
	assert.ErrorContains(t, r.Err, "truncateTo([0 0], 0, 1): timed out")
}

func TestReplay(t *testing.T) {
	for _, a := range answers {
		r := a.trial.Replay()
		assert.NoError(t, r.Err, a.name)
		assert.Equal(t, a.want, r.Verdict, "%s: %s", a.name, r.Detail)
	}
}
