package quorum_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/replica"
)

// split is a way for two members to commit other entries than a third has.
type split struct {
	absent, restored replica.BrokerID // they form the second majority
	restarts         int              // of that majority, before the third member returns
	snapshotAfter    int
}

func (s split) keeper() replica.BrokerID { return 6 - s.absent - s.restored }

// run returns a cluster whose majority lacks the topic "payments", which the keeper has.
func (s split) run(t *testing.T) *testCluster {
	w := newTestCluster(t, 3)
	w.snapshot = s.snapshotAfter
	w.restartAll(func() {})
	image := slices.Clone(w.all[s.restored].disk)

	w.killAndAwaitFenced(s.absent)
	require.NoError(t, w.createOn("payments", 1, 2))
	w.runFor(session)
	w.kill(s.keeper())
	w.kill(s.restored)
	w.all[s.restored].disk = image

	for i := range s.restarts + 1 {
		w.kill(s.absent)
		w.kill(s.restored)
		w.start(s.absent)
		w.start(s.restored)
		w.runFor(6 * session)
		for k := range 4 {
			require.NoError(t, w.createOn(fmt.Sprint("later-", i, "-", k), 1, 2))
		}
	}
	return w
}

func TestDivergedMemberStopsAndKeepsItsReplicas(t *testing.T) {
	var splits []split
	for _, pair := range [][2]replica.BrokerID{{1, 2}, {1, 3}, {2, 1}, {2, 3}, {3, 1}, {3, 2}} {
		splits = append(splits,
			split{pair[0], pair[1], 0, 1000}, split{pair[0], pair[1], 2, 1000}, split{pair[0], pair[1], 2, 8})
	}

	for _, s := range splits {
		t.Run(fmt.Sprint(s), func(t *testing.T) {
			t.Parallel()
			w := s.run(t)

			for range 2 {
				w.start(s.keeper())
				w.runFor(6 * session)

				b := w.all[s.keeper()]
				assert.Contains(t, b.machine.Problem(), "metadata has diverged")
				assert.Equal(t, replica.None, b.machine.Quorum().Active, "it follows no controller")
				assert.NotNil(t, b.machine.Image().Topic("payments"))
				assert.Nil(t, b.machine.Image().Topic("later-0-3"))
				assert.Empty(t, b.removed)
				assert.False(t, w.usable(s.keeper()))
				assert.True(t, w.usable(s.absent, s.restored))
				w.kill(s.keeper())
			}

			w.all[s.keeper()].disk = nil
			w.start(s.keeper())
			w.runUntil("it joins with an empty disk", func() bool { return w.usable(1, 2, 3) })
		})
	}
}

// The leader overwrites what a deposed one had not committed.
func TestUncommittedEntriesAreNoDivergence(t *testing.T) {
	for _, snapshotAfter := range []int{4, 1000} {
		w := newTestCluster(t, 3)
		w.snapshot = snapshotAfter
		w.restartAll(func() {})

		for round := range 6 {
			old := w.active()
			w.isolate(old.id, true)
			w.runFor(6 * session) // it proposes to fence the others
			require.NoError(t, w.createOn(fmt.Sprint("topic-", round), 1, 2))

			w.isolate(old.id, false)
			w.runUntil("all brokers are unfenced", func() bool { return w.usable(1, 2, 3) })
			require.Empty(t, old.machine.Problem())
		}
	}
}
