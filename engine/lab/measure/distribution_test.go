package measure

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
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

func ExampleShowDistribution() {
	ShowDistribution([]time.Duration{3 * time.Second, time.Second})
	ShowDistribution([]time.Duration{})
	// Output:
	// Distribution of duration: at most this value (%) by duration (s)
	//  (steps): 0 at 1, 50 at 1, 100 at 3
	// Distribution of duration: no data
}
