package sim_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/sim"
)

func TestOperatorEndsDocumentedWaits(t *testing.T) {
	for seed, step := range map[uint64]string{
		8800336:   "repairs broker 2",
		8802400:   "repairs broker 2", // the partition has no leader
		9700306:   "repairs broker 1",
		9711561:   "repairs broker 1",
		416308292: "restarts broker 3",
	} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r, err := sim.Run(sim.Plan(sim.SwarmConfig(seed)))
			require.NoError(t, err)
			assert.Empty(t, r.Violations)

			_, after, found := strings.Cut(r.Trace, "the operator "+step)
			assert.True(t, found, step)
			assert.NotContains(t, after, "uncleanly", "the step must not excuse a loss")
		})
	}
}
