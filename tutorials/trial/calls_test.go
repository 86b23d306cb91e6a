package trial

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/tutorials/grade"
)

func TestCaptionsShowTheDecisiveCall(t *testing.T) {
	const election = `Broker 2 is killed. Broker 1 is elected
chooseLeader([{ID:1 Alive:true InSync:false LogEndOffset:3}
    {ID:2 Alive:false InSync:true LogEndOffset:2}
    {ID:3 Alive:true InSync:true LogEndOffset:2}]) returned 1`
	for want, trial := range map[string]Trial{
		"Broker 1 stores ORD-LGA, and it is acknowledged\nhighWatermark([2 1 1]) returned 2": HighWatermark(func(ends []int) int { return ends[0] }),
		"Every live replica stores DTW-ATL\nhighWatermark([1 1 1]) returned 0":               HighWatermark(func([]int) int { return 0 }),
		election: Election(best(func(c grade.Candidate) int { return c.LogEndOffset })),
		"Broker 2 keeps fetching\ntruncateTo([0 1], 0, 2) returned 2": Truncation(func(epochs []int, _, end int) int { return min(len(epochs), end) }),
	} {
		var f film
		trial.run(trial.Replay().steps, &f)
		var captions []string
		for _, frame := range f {
			captions = append(captions, frame.caption)
		}
		assert.Contains(t, captions, want)
	}
}

func TestRepeatedCallsAreShownOnce(t *testing.T) {
	var l callLog
	l.add("f(1)", 1, true)
	l.add("f(1)", 1, true)
	l.add("f(2)", 1, false)
	assert.Equal(t, "\nf(1) returned 1", l.endStep())
	l.add("f(2)", 1, false)
	assert.Empty(t, l.endStep())
}
