package quorum_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/controller/quorum"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// After the Raft log is compacted, a membership change exists only in the snapshot. A restarted broker must restore it
// from there instead of falling back to the initial voters.
func TestMembershipSurvivesRestartFromSnapshots(t *testing.T) {
	w := startCluster(t, 5)
	require.NoError(t, w.changeMember(4, controller.TakeVote))
	require.NoError(t, w.changeMember(5, controller.TakeVote))
	w.runFor(session) // give every broker time to take the snapshot that follows a membership change
	for _, id := range w.ids {
		w.kill(id)
	}
	for _, id := range w.ids {
		w.start(id)
		q := w.all[id].machine.Quorum()
		assert.Equal(t, []replica.BrokerID{1, 2, 3}, q.Voters, "broker %d", id)
		assert.Equal(t, []replica.BrokerID{4, 5}, q.Learners, "broker %d", id)
	}

	// Kill brokers 3 to 5. Brokers 1 and 2 can then form a quorum only if they remember that the voter set has shrunk
	// from five to three.
	for _, id := range w.ids[2:] {
		w.kill(id)
	}
	w.runFor(4 * session)
	require.NoError(t, w.createOn("flights", 1, 2))
}

// The snapshot was taken in the middle of a change that makes broker 4 a voter in place of broker 3.
// A member's ID has its broker's in the low 32 bits.
func TestStoredJointMembershipLoads(t *testing.T) {
	journal := []record.Record{
		{Key: []byte("identity"), Value: []byte(`{"member":1,"life":1,"cluster":"AAAAAAAAAAAAAAAAAAAAAg"}`)},
		{Key: []byte("snapshot"), Value: []byte(`{"index":7,"term":2,"members":{"voters":[1,2,4],` +
			`"learners":[5],"voters_outgoing":[1,2,3],"learners_next":[3],"auto_leave":true},"image":[]}`)},
		{Key: []byte("state"), Value: []byte(`{"term":3,"vote":2,"commit":7}`)},
	}

	c, err := quorum.New(controller.Config{ID: 1, Random: rand.NewChaCha8([32]byte{})}, journal)
	require.NoError(t, err)

	status := c.Quorum()
	assert.Equal(t, []replica.BrokerID{1, 2, 3, 4}, status.Voters)
	assert.Equal(t, []replica.BrokerID{5}, status.Learners)
	assert.Equal(t, uint64(3), status.Term)
	assert.Equal(t, uint64(7), status.Committed)
}
