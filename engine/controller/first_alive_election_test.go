package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/replica"
)

var three = []replica.BrokerID{1, 2, 3}

func newElection(t *testing.T, id replica.BrokerID) *controller.FirstAliveElection {
	c, err := controller.NewFirstAliveElection(id, three, controller.FirstAliveElectionOptions{})
	require.NoError(t, err)
	c.AddTopic("flights", 1, 3, map[int]int32{0: 4})
	return c
}

// Broker 3, the preferred leader, takes over the partition only after every peer has sent a heartbeat or been declared
// dead.
func TestElectionWaitsForAllPeers(t *testing.T) {
	c := newElection(t, 3)
	a, _ := c.Assignment(p0)
	assert.Equal(t, replica.None, a.Leader)
	c.Heard(1, nil)
	a, _ = c.Assignment(p0)
	assert.Equal(t, replica.None, a.Leader, "broker 2 may lead")
	for range 3 {
		c.Failed(2)
	}
	a, _ = c.Assignment(p0)
	assert.Equal(t, replica.BrokerID(3), a.Leader)
	assert.Equal(t, int32(6), a.LeaderEpoch, "above the log's last epoch, and unique to broker 3")
	assert.Equal(t, []replica.BrokerID{1, 3}, a.ISR)
}

func TestExistingLeaderIsKept(t *testing.T) {
	c := newElection(t, 3)
	c.Heard(1, []controller.LeadershipClaim{{Partition: p0, LeaderEpoch: 7, ISR: three}})
	c.Heard(2, nil)
	a, _ := c.Assignment(p0)
	assert.Equal(t, []any{replica.BrokerID(1), int32(7)}, []any{a.Leader, a.LeaderEpoch}, "though 3 is first on the list")
	assert.Equal(t, three, a.ISR)
	c.Heard(2, []controller.LeadershipClaim{{Partition: p0, LeaderEpoch: 8, ISR: []replica.BrokerID{2}}})
	a, _ = c.Assignment(p0)
	assert.Equal(t, replica.BrokerID(1), a.Leader, "a claim with fewer supporters loses")
	c.Heard(2, []controller.LeadershipClaim{{Partition: p0, LeaderEpoch: 8, ISR: three}})
	a, _ = c.Assignment(p0)
	assert.Equal(t, replica.BrokerID(2), a.Leader, "the higher epoch breaks a tie")
}

// The controller rejects an ISR change that adds only dead brokers. If it accepted the change as a no-op, the leader
// would repeat the request forever.
func TestProposalWithDeadBrokerIsRejected(t *testing.T) {
	c := newElection(t, 3)
	c.Heard(1, nil)
	for range 3 {
		c.Failed(2)
	}
	a, _ := c.Assignment(p0)
	next := a.Clone()
	next.Version++
	next.ISR = three
	var be *controller.BrokerError
	require.ErrorAs(t, c.Propose(p0, next), &be)
	c.Heard(2, nil)
	require.NoError(t, c.Propose(p0, next))
	a, _ = c.Assignment(p0)
	assert.Equal(t, three, a.ISR)
	var stale *controller.StaleError
	require.ErrorAs(t, c.Propose(p0, next), &stale)
}

// A leader that resumes after a pause still claims to lead. It loses the election, because its followers have moved to
// a later leader epoch.
func TestStaleClaimLoses(t *testing.T) {
	for _, id := range three {
		c := newElection(t, id)
		standing := func(epoch int32) []controller.LogPosition {
			return []controller.LogPosition{{Partition: p0, LastEpoch: epoch, LogEndOffset: 100}}
		}
		c.SetLogPositions(1, standing(1))
		c.SetLogPositions(2, standing(5))
		c.SetLogPositions(3, standing(5))
		paused := []controller.LeadershipClaim{{Partition: p0, LeaderEpoch: 4, ISR: three}}
		if id != 1 {
			c.Heard(1, paused)
		}
		if id != 2 {
			c.Heard(2, []controller.LeadershipClaim{{Partition: p0, LeaderEpoch: 5, ISR: []replica.BrokerID{2, 3}}})
		}
		if id != 3 {
			c.Heard(3, nil)
		}
		a, _ := c.Assignment(p0)
		// Skip broker 2. The test fakes its leadership by sending heartbeats to the other brokers, so broker 2 itself does
		// not know that it leads.
		if id == 2 {
			continue
		}
		assert.Equal(t, replica.BrokerID(2), a.Leader, "on broker %d", id)
	}
}

// The replica with the newest log takes over a leaderless partition, even if it is not the preferred leader. It has
// the records that were acknowledged while the other replicas were down.
func TestTheNewestLogLeads(t *testing.T) {
	c := newElection(t, 3) // broker 3 is the preferred leader
	c.SetLogPositions(3, []controller.LogPosition{{Partition: p0, LastEpoch: 1, LogEndOffset: 300}})
	c.SetLogPositions(1, []controller.LogPosition{{Partition: p0, LastEpoch: 2, LogEndOffset: 200}})
	c.SetLogPositions(2, []controller.LogPosition{{Partition: p0, LastEpoch: 2, LogEndOffset: 600}})
	c.Heard(1, nil)
	c.Heard(2, nil)
	a, _ := c.Assignment(p0)
	assert.Equal(t, replica.BrokerID(2), a.Leader)
}

// A heartbeat with a huge leader epoch must not overflow the epoch or hang the broker.
func TestEpochOverflow(t *testing.T) {
	c := newElection(t, 3)
	c.Heard(2, []controller.LeadershipClaim{{Partition: p0, LeaderEpoch: 1<<31 - 1, ISR: three}})
	a, _ := c.Assignment(p0)
	assert.NotEqual(t, int32(1<<31-1), a.LeaderEpoch, "an epoch above MaxEpoch is ignored")
	c.Heard(2, []controller.LeadershipClaim{{Partition: p0, LeaderEpoch: controller.MaxEpoch, ISR: three}})
	c.Heard(1, nil)
	c.Heard(2, nil)
	a, _ = c.Assignment(p0)
	assert.Equal(t, replica.None, a.Leader, "there is no epoch left in which to lead")
}
