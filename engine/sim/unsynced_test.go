package sim_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/sim"
)

// A topic that acknowledges before fsync survives power failures on one broker at a time, if the ISR recovers in
// between. It loses records when all brokers lose power at once.
func TestPowerFailuresWithoutFsync(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "many seeds")
	run := func(seed uint64, brokersAt func(round int) []int) sim.Result {
		s := sim.Plan(sim.Config{Seed: seed, Controller: "quorum", Unsynced: true})
		for round := range 3 {
			at := time.Duration(1+6*round)*time.Second + time.Duration(seed)*time.Millisecond
			for _, id := range brokersAt(round) {
				s.Steps = append(s.Steps, sim.Step{At: at - 2*time.Millisecond, What: "produce", A: 1},
					sim.Step{At: at, What: "crash", A: id}, sim.Step{At: at + time.Second, What: "restart", A: id})
			}
		}
		slices.SortStableFunc(s.Steps, func(a, b sim.Step) int { return int(a.At - b.At) })
		r, err := sim.Run(s)
		require.NoError(t, err)
		return r
	}
	lost := 0
	for seed := uint64(1); seed <= 10; seed++ {
		one := run(seed, func(round int) []int { return []int{1 + round} })
		require.Empty(t, one.Violations, "seed %d", seed)
		lost += len(run(seed, func(int) []int { return []int{1, 2, 3} }).Violations)
	}
	assert.Positive(t, lost, "a cluster-wide power failure lost nothing, so Unsynced has no effect")
}
