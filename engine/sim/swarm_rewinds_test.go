package sim_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/sim"
)

// In the first two seeds, the ISR loses more than a replica outside it lacks. In the third, a log
// looks closed cleanly after a power failure.
func TestSwarmRegressionsOfRewinds(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{993001053, 993001641, 995001515} {
		r, err := sim.Run(sim.Plan(sim.SwarmConfig(seed)))
		require.NoError(t, err)
		assert.Empty(t, r.Violations, "seed %d", seed)
	}
}

func TestNoGroupSkipsReusedOffsets(t *testing.T) {
	powerFailure := []sim.Step{
		step(4, "crash", 1), step(4, "crash", 2), step(4, "crash", 3),
		step(5, "restart", 1), step(5, "restart", 2), step(5, "restart", 3),
	}
	restore := []sim.Step{step(1, "copy disk", 2), step(4, "kill", 2), step(5, "restore logs", 2), step(6, "restart", 2)}

	for name, s := range map[string]sim.Schedule{
		"power failure of three replicas": scenario(4, powerFailure, "lost-tail"),
		"power failure of one replica":    scenario(2, powerFailure, "lost-tail"),
		"restore":                         scenario(1, restore, "restored-log"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, err := sim.Run(s)
			require.NoError(t, err)
			assert.Empty(t, r.Violations)
			assert.True(t, strings.Contains(r.Trace, coordinator.RewindMessage), "no group was ahead")
		})
	}
}
