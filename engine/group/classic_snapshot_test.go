package group_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/group"
)

// restart simulates a coordinator failover by rebuilding the group from its persisted state.
func (w *classicHarness) restart(stored []byte) {
	g, err := group.RestoreClassic(stored, 0, w.now)
	require.NoError(w.t, err)
	w.g = g
}

func TestClassicCoordinatorFailover(t *testing.T) {
	w := newClassic(t)
	leader, other := w.joinTwo()
	stored := w.g.Changed()
	require.NotNil(t, stored)
	generation := w.g.Generation()
	assert.Nil(t, w.g.Changed(), "heartbeats and commits change nothing that is stored")

	w.advance(9 * time.Second)
	w.restart(stored)
	w.advance(9 * time.Second) // no member expires, because the failover restarted the 10 s session timeouts
	assert.NoError(t, w.heartbeat(leader, generation))
	assert.NoError(t, w.g.CheckCommit(w.now, group.ClassicRequest{Member: other, Generation: generation}))
	assert.Equal(t, []byte("1"), w.reply(w.sync(other, generation, nil)).Assignment)
	assert.Equal(t, group.Stable, w.g.State())

	w.collect(w.g.Leave(w.now, group.ClassicRequest{ID: 1000, Member: other}))
	assert.Nil(t, w.g.Changed(), "an unfinished rebalance is not stored")
	w.restart(stored)
	assert.ErrorIs(t, w.heartbeat(leader, generation+1), group.ErrIllegalGeneration)
	w.advance(10 * time.Second)
	assert.Equal(t, group.Empty, w.g.State(), "all sessions expired")
	stored = w.g.Changed()
	require.NotNil(t, stored)
	w.restart(stored)
	assert.Greater(t, w.g.Generation(), generation, "generations are never reused")
	assert.ErrorIs(t, w.heartbeat(leader, generation), group.ErrUnknownMember)
}

func TestCorruptClassicSnapshotIsRejected(t *testing.T) {
	for _, stored := range []string{
		"", "{", `{"members":[{"id":"a"}]}`, `{"members":[{"session_ms":6000}]}`,
		`{"members":[{"id":"a","session_ms":6000},{"id":"a","session_ms":6000}]}`,
	} {
		_, err := group.RestoreClassic([]byte(stored), 0, time.Now())
		assert.Error(t, err, stored)
	}
}

// A group snapshot that would exceed the size limit is reported as too large and is not encoded.
func TestClassicSnapshotSizeLimit(t *testing.T) {
	w := newClassic(t)
	w.joinTwo()
	data, fits := w.g.ChangedWithin(4)
	assert.Nil(t, data)
	assert.False(t, fits)
	data, fits = w.g.ChangedWithin(4)
	assert.Nil(t, data)
	assert.True(t, fits, "nothing has changed since")
	w = newClassic(t)
	w.joinTwo()
	data, fits = w.g.ChangedWithin(1000)
	assert.NotNil(t, data)
	assert.True(t, fits)
}
