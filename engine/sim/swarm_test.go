package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLimitOfLastResorts(t *testing.T) {
	for seeds, limit := range map[int]int{1: 1, 100: 1, 2000: 1, 3999: 1, 4000: 2, 20_000: 10} {
		assert.Empty(t, checkLastResorts(make([]Result, limit), seeds), "%d seeds", seeds)
		assert.Len(t, checkLastResorts(make([]Result, limit+1), seeds), limit+1, "%d seeds", seeds)
	}
}

func TestTooManyLastResortsFailTheRun(t *testing.T) {
	t.Parallel()
	seeds := []uint64{615307053, 11, 12139369}
	config := func(i uint64) Config { return PinnedConfig(seeds[i]) }

	report, err := runSwarmSeeds(config, 0, len(seeds), nil)
	require.NoError(t, err)

	var failed []uint64
	for _, r := range report.Failed {
		failed = append(failed, r.Schedule.Config.Seed)
		assert.Regexp(t, "^too many unclean elections: 2 of 3 seeds .* limit is 1;", r.Violations[0])
	}
	assert.Equal(t, []uint64{12139369, 615307053}, failed)
}

// PinnedConfig is SwarmConfig for a seed that is known to reach a rare state. It leaves out
// lossyTopic, whose clients would change the run.
func PinnedConfig(seed uint64) Config {
	c := SwarmConfig(seed)
	if i := slices.IndexFunc(c.Features, func(f string) bool { return f == lostTail || f == restoredLog }); i >= 0 {
		c.Features = c.Features[:i]
	}
	return c
}
