package group_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/group"
)

// restart simulates a coordinator failover by rebuilding the group from its persisted state.
func (w *consumerHarness) restart(stored [][]byte) {
	w.g = group.NewConsumer(group.ConsumerOptions{})
	for _, change := range stored {
		require.NoError(w.t, w.g.Restore(change))
	}
	w.g.Resume(w.now)
}

func TestConsumerCoordinatorFailover(t *testing.T) {
	w := newConsumers(t, counts{"t": 6})
	var stored [][]byte
	store := func() {
		if change := w.g.Changed(); change != nil {
			stored = append(stored, change)
		}
	}
	for _, id := range []string{"a", "b", "c"} {
		w.join(id, nil)
		store()
	}
	for range 5 {
		for _, id := range []string{"a", "b", "c"} {
			w.heartbeat(w.peers[id])
			store()
		}
	}
	require.Equal(t, map[string]int{"a": 2, "b": 2, "c": 2}, w.owned())
	epoch, changes := w.g.Epoch(), len(stored)
	had := slices.Clone(w.peers["a"].owned)

	w.restart(stored)
	assert.Equal(t, group.Stable, w.g.State())
	assert.NoError(t, w.g.CheckEpoch("a", epoch, had...))
	w.now = w.now.Add(44 * time.Second)
	w.stabilize()
	store()
	assert.Equal(t, epoch, w.g.Epoch(), "nothing moves")
	assert.Equal(t, had, w.peers["a"].owned)
	assert.Len(t, stored, changes, "and nothing is stored")

	w.restart([][]byte{w.g.Snapshot()})
	w.stabilize()
	assert.Equal(t, had, w.peers["a"].owned)
	assert.Equal(t, epoch, w.g.Epoch())
}
