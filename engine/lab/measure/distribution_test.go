package measure

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/lab/stage"
)

func TestDistribution(t *testing.T) {
	const ms = time.Millisecond
	assert.Equal(t, "Distribution of duration: at most this value (%) by duration (ms) (log scale)\n"+
		" (steps): 0 at 2, 50 at 2, 75 at 4, 100 at 600",
		newDistribution(newDataset([]time.Duration{600 * ms, 2 * ms, 4 * ms, 2 * ms}), nil).Text())

	assert.Equal(t, "Distribution of Gaps by Acks: at most this value (%) by Gaps (ms)\n"+
		"acks=1 (steps): 0 at 1, 66.6666666666667 at 1, 100 at 3,\nacks=all (steps): 0 at 2, 100 at 2",
		newDistribution(newDataset(outcomes), []string{"Gaps", "Acks"}).Text())
	assert.Equal(t, 3*ms, outcomes[0].Gaps[0], "the rows keep their order")

	assert.Equal(t, "Distribution of Gap: at most this value (%) by Gap (s)\n"+
		" (steps): 0 at 0.602481733, 50 at 0.602481733, 100 at 9",
		newDistribution(newDataset(outcomes), []string{"Gap"}).Text())

	assert.Equal(t, "Distribution of Lag, without 1 value (NaN or infinite): "+
		"at most this value (%) by Lag (records)\n (steps): 0 at 3, 50 at 3, 100 at 7",
		newDistribution(newDataset([]sample{{Lag: 7}, {Lag: math.NaN()}, {Lag: 3}}), []string{"Lag"}).Text())

	assert.Contains(t, panicText(func() { ShowDistribution(outcomes) }), "needs the name of the field")
	assert.Contains(t, panicText(func() { ShowDistribution(outcomes, "Acks") }), "use durations or numbers")
}

func TestOutageWithoutAnEndIsNotDrawnAsOneThatEnded(t *testing.T) {
	reports := []stage.Report{
		{Acks: stage.AcksAll, LongestGap: 3 * time.Second},
		{Acks: stage.AcksAll, LongestGap: 2 * time.Second, NeverResumed: true},
		{Acks: stage.AcksLeader, LongestGap: 5 * time.Second},
	}
	const lines = "\nacks=all (1 of 2 never ended) (steps): 0 at 3, 50 at 3, 50 at 5,\n" +
		"acks=1 (steps): 0 at 5, 100 at 5"
	assert.Contains(t, newDistribution(newDataset(reports), []string{"LongestGap", "Acks"}).Text(), lines)

	sums := newDataset([]stage.Summary{stage.Summarize(reports[:2]), stage.Summarize(reports[2:])})
	assert.Contains(t, newDistribution(sums, []string{"LongestGaps", "Acks"}).Text(), lines)
	assert.Contains(t, newTable(sums, []string{"LongestGaps"}).Text(), "median forever, max forever")

	assert.Equal(t, []float64{3, math.Inf(1), 5}, newBars(newDataset(reports), "LongestGap", nil).Values)

	none := newDistribution(newDataset(reports[1:2]), []string{"LongestGap"})
	assert.Contains(t, none.SVG(), "(1 of 1 never ended)")
}

func TestTextOfALargeDistributionIsShort(t *testing.T) {
	var values []float64
	for i := range 900 {
		values = append(values, math.Sqrt(float64(i)))
	}
	assert.Less(t, len(newDistribution(newDataset(values), nil).Text()), 1000)
}

func ExampleShowDistribution() {
	ShowDistribution([]time.Duration{3 * time.Second, time.Second})
	ShowDistribution([]time.Duration{})
	// Output:
	// Distribution of duration: at most this value (%) by duration (s)
	//  (steps): 0 at 1, 50 at 1, 100 at 3
	// Distribution of duration: no data
}
