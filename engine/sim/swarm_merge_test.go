package sim_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/sim"
)

// The swarm covers merges only if they happen in it, and if crashes interrupt some.
func TestSwarmMergesSegments(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "few crashes interrupt a merge")

	merges, interrupted := 0, 0
	for seed := range uint64(100) {
		c := sim.SwarmConfig(seed)
		c.Features = append(c.Features, "compaction", "crash-points")
		r, err := sim.Run(sim.Plan(c))
		require.NoError(t, err)
		assert.Empty(t, r.Violations, "seed %d", seed)

		merges += strings.Count(r.Trace, `msg="merged segments"`)
		interrupted += strings.Count(r.Trace, "completed an interrupted merge")
	}

	t.Logf("%d merges, and %d that recovery completed", merges, interrupted)
	assert.Greater(t, merges, 500)
	assert.Positive(t, interrupted)
}
