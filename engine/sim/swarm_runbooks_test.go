package sim_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/sim"
)

func neededLastResort(r sim.Result) bool {
	return strings.Contains(r.Trace, "the operator's last resort is an unclean election")
}

func TestOperatorEndsDocumentedWaits(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it takes seconds")
	// These seeds end in their wait only if all faults come a little later.
	delays := map[uint64]time.Duration{9711561: time.Millisecond, 416308292: 13 * time.Millisecond}

	for seed, step := range map[uint64]string{
		8800336:   "repairs broker 2",
		8802400:   "repairs broker 2", // the partition has no leader
		9700306:   "repairs broker 1",
		9711561:   "repairs broker 1",
		13144498:  "repairs broker 2", // a repaired replica is corrupted before it leads
		416308292: "restarts broker 3",
	} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			schedule := sim.Plan(sim.PinnedConfig(seed))
			for i := range schedule.Steps {
				schedule.Steps[i].At += delays[seed]
			}

			r, err := sim.Run(schedule)
			require.NoError(t, err)
			assert.Empty(t, r.Violations)
			assert.False(t, neededLastResort(r))

			_, after, found := strings.Cut(r.Trace, "the operator "+step)
			assert.True(t, found, step)
			assert.NotContains(t, after, "uncleanly", "the step must not excuse a loss")
		})
	}
}

func TestOperatorRestartsTheLastISRMemberAfterADiskError(t *testing.T) {
	t.Parallel()
	schedule := scenario(1, []sim.Step{step(1, "kill", 2), step(1, "kill", 3), step(5, "full disk", 1)}, "flush")
	schedule.Config.MinInSync = 1

	r, err := sim.Run(schedule)
	require.NoError(t, err)

	assert.Empty(t, r.Violations)
	assert.True(t, strings.Contains(r.Trace, "the operator restarts broker 1"))
}

func TestLastResortExcusesNoLoss(t *testing.T) {
	for name, seed := range map[string]uint64{
		"the last ISR member loses its disk": 12139369,
		"a repair has not ended that wait":   615307053,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, err := sim.Run(sim.Plan(sim.PinnedConfig(seed)))
			require.NoError(t, err)
			assert.Empty(t, r.Violations)

			assert.True(t, neededLastResort(r))
			assert.True(t, strings.Contains(r.Trace, "uncleanly; loss allowed: false"))
			assert.False(t, strings.Contains(r.Trace, "loss allowed: true"))
		})
	}
}

func TestLastResortForTheGroupsTopic(t *testing.T) {
	t.Parallel()
	r, err := sim.Run(sim.Plan(sim.PinnedConfig(20819922)))
	require.NoError(t, err)

	assert.Empty(t, r.Violations)
	assert.True(t, neededLastResort(r))
	assert.False(t, strings.Contains(r.Trace, "loss allowed: true"))
}
