package grouptest_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/group"
	"logbook/engine/group/grouptest"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/sim"
)

// unfencedGroup accepts every commit, even from stale members.
type unfencedGroup struct{ *group.Group }

func (g unfencedGroup) Step(now time.Time, r group.Request) group.Output {
	out := g.Group.Step(now, r)
	if r.Kind == group.Commit && len(out.Replies) == 1 && out.Replies[0].Err != nil {
		return group.Output{Save: out.Save, Commits: r.Offsets, Replies: []group.Reply{{ID: r.ID}}}
	}
	return out
}

func TestCoordinators(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	require.NoError(t, grouptest.TestCoordinator(sim.Design{}, 4))
	err := grouptest.TestCoordinator(sim.Design{
		NewGroup: func(name string, counts map[string]int) group.Machine { return unfencedGroup{group.New(name, counts)} },
		RestoreGroup: func(data []byte, counts map[string]int, now time.Time) (group.Machine, error) {
			g, err := group.Restore(data, counts, now)
			return unfencedGroup{g}, err
		},
	}, 100)
	assert.ErrorContains(t, err, "stale commit")
}
