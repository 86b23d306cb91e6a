package quorum_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/controller/quorum"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// newSplitRoleCluster returns a cluster in which nodes 1 and 2 are brokers and nodes 3 to 5 are dedicated controllers.
func newSplitRoleCluster(t *testing.T) *testCluster {
	w := newTestCluster(t, 5)
	w.roles = map[replica.BrokerID]metadata.Role{
		1: metadata.StoresOnly, 2: metadata.StoresOnly, 3: metadata.DecidesOnly, 4: metadata.DecidesOnly, 5: metadata.DecidesOnly,
	}
	for _, id := range w.ids {
		w.start(id)
	}
	w.runUntil("all brokers are unfenced", func() bool { return w.usable(w.ids...) })
	return w
}

// assertRejected asserts that err is a MemberError with the given reason.
func assertRejected(t *testing.T, err error, reason string) {
	t.Helper()
	var e *controller.MemberError
	require.ErrorAs(t, err, &e)
	assert.Contains(t, e.Reason, reason)
}

// Only controllers vote, and only brokers have replicas. The cluster survives the loss of one controller and one
// broker together.
func TestDedicatedControllers(t *testing.T) {
	w := newSplitRoleCluster(t)
	for _, b := range w.all {
		q := b.machine.Quorum()
		assert.Equal(t, []replica.BrokerID{3, 4, 5}, q.Voters)
		assert.Equal(t, []replica.BrokerID{1, 2}, q.Learners)
	}
	require.NoError(t, w.createOn("flights", 6, 2))
	for p, a := range w.active().machine.Image().Assignments() {
		assert.ElementsMatch(t, []replica.BrokerID{1, 2}, a.Replicas, "%s", p)
	}
	var e *controller.BrokerError
	require.ErrorAs(t, w.createOn("many", 1, 3), &e, "two brokers have no room for three replicas")
	assert.Error(t, w.runCommand(func(m *quorum.Controller, id uint64) []controller.Effect {
		return m.Reassign(w.now, id, flights, []replica.BrokerID{1, 3})
	}), "a dedicated controller cannot have replicas")

	was := w.active().id
	w.kill(was)
	w.runUntil("another controller is active", func() bool { return w.active() != nil && w.active().id != was })
	assert.Contains(t, []replica.BrokerID{3, 4, 5}, w.active().id)
	w.kill(2)
	w.runUntil("broker 1 leads, and has heard of it", func() bool {
		return w.assignment(flights).Leader == 1 && w.all[1].assigned[flights].Leader == 1 && !w.usable(2)
	})
	for _, id := range w.ids {
		if b := w.all[id]; b.up {
			require.Less(t, b.machine.Applied(), b.machine.Quorum().Committed+1)
		}
	}
}

// The quorum needs a majority of the voters, regardless of the learners.
func TestLearnersDoNotVote(t *testing.T) {
	w := newSplitRoleCluster(t)
	w.kill(1)
	w.kill(2)
	w.runFor(2 * session)
	assert.NotNil(t, w.active())
	w.start(1)
	w.start(2)
	w.runUntil("they are back", func() bool { return w.usable(1, 2) })
	w.kill(3)
	w.kill(4)
	w.runFor(4 * session)
	assert.Nil(t, w.active(), "one of three voters and two without a vote are no majority")
	w.start(4)
	w.runUntil("a controller is active", func() bool { return w.active() != nil })
}

func TestBootstrapNeedsAVoter(t *testing.T) {
	w := newTestCluster(t, 2)
	w.roles = map[replica.BrokerID]metadata.Role{1: metadata.StoresOnly, 2: metadata.StoresOnly}
	w.start(1)
	w.start(2)
	w.runFor(3 * session)
	assert.Nil(t, w.active())
	assert.Contains(t, w.all[1].warnings[len(w.all[1].warnings)-1], "none of the brokers [1 2] is a voter")
}

// Voters can be added and removed at run time, as long as a majority stays reachable.
func TestAddAndRemoveVoters(t *testing.T) {
	w := startCluster(t, 5)
	assertRejected(t, w.changeMember(9, controller.TakeVote), "not a member of the cluster")
	require.NoError(t, w.changeMember(4, controller.TakeVote))
	require.NoError(t, w.changeMember(4, controller.TakeVote), "demotion is idempotent")
	require.NoError(t, w.changeMember(5, controller.TakeVote))
	w.runUntil("everybody knows", func() bool {
		return !slices.ContainsFunc(w.ids, func(id replica.BrokerID) bool { return len(w.all[id].machine.Quorum().Voters) != 3 })
	})
	w.kill(2)
	w.runUntil("broker 2 is fenced", func() bool { return w.active() != nil && !w.usable(2) })
	assertRejected(t, w.changeMember(3, controller.TakeVote), "no majority")
	require.NoError(t, w.changeMember(2, controller.TakeVote), "a dead voter can be demoted")
	require.NoError(t, w.changeMember(5, controller.GiveVote))
	w.kill(4)
	w.runUntil("broker 4 is fenced", func() bool { return w.active() != nil && !w.usable(4) })
	w.all[4].disk = nil
	w.start(4)
	w.runUntil("the broker is unfenced", func() bool { return w.usable(4) })
	assert.Contains(t, w.active().machine.Quorum().Learners, replica.BrokerID(4), "a learner that lost its disk rejoins as a learner")
	w.start(2)
	w.runUntil("the broker is unfenced", func() bool { return w.usable(2) })
	assert.Equal(t, []replica.BrokerID{1, 3, 5}, w.active().machine.Quorum().Voters, "a restart does not promote a learner")
	require.NoError(t, w.changeMember(2, controller.GiveVote))
	require.NoError(t, w.changeMember(4, controller.GiveVote))
	w.kill(1)
	w.kill(3)
	w.runUntil("three of five voters elect a controller", func() bool { return w.active() != nil && !w.usable(1) && !w.usable(3) })
	require.NoError(t, w.createOn("flights", 1, 3))
}

// Demoting the active controller makes another voter take over.
func TestDemoteActiveController(t *testing.T) {
	w := startCluster(t, 3)
	was := w.active().id
	require.NoError(t, w.changeMember(was, controller.TakeVote))
	w.runUntil("another is active", func() bool { return w.active() != nil && w.active().id != was })
	w.runUntil("all brokers are unfenced", func() bool { return w.usable(1, 2, 3) })
	assert.NotContains(t, w.active().machine.Quorum().Voters, was)
	assert.Contains(t, w.active().machine.Quorum().Learners, was)
}

func TestTheActiveControllerIsRemoved(t *testing.T) {
	w := startCluster(t, 3)
	was := w.active().id
	require.NoError(t, w.changeMember(was, controller.RemoveBroker))
	w.runUntil("another is active, and there are two members", func() bool {
		b := w.active()
		return b != nil && b.id != was && len(b.machine.Quorum().Voters) == 2
	})
	assert.NotContains(t, w.active().machine.Image().Brokers(), was)
	require.NoError(t, w.createOn("flights", 1, 2))
}

// A voter that restarts without the controller role becomes a learner.
func TestRoleChange(t *testing.T) {
	w := startCluster(t, 4)
	w.roles = map[replica.BrokerID]metadata.Role{4: metadata.StoresOnly}
	w.kill(4)
	w.runUntil("the broker is fenced", func() bool { return w.active() != nil && !w.usable(4) })
	w.start(4)
	w.runUntil("it has no vote", func() bool {
		return w.usable(4) && !slices.Contains(w.active().machine.Quorum().Voters, 4) && slices.Contains(w.active().machine.Quorum().Learners, 4)
	})
	assertRejected(t, w.changeMember(4, controller.GiveVote), "lacks the controller role")
}

// A broker without replicas can be removed. It then loses its vote, gets no new replicas and logs a warning. It can
// rejoin only with an empty disk.
func TestABrokerIsRemoved(t *testing.T) {
	w := startCluster(t, 4)
	require.NoError(t, w.createOn("flights", 4, 3))
	assertRejected(t, w.changeMember(4, controller.RemoveBroker), "still has replicas of 3 partitions")
	for p, a := range w.active().machine.Image().Assignments() {
		if !slices.Contains(a.Replicas, 4) {
			continue
		}
		require.NoError(t, w.runCommand(func(m *quorum.Controller, id uint64) []controller.Effect {
			return m.Reassign(w.now, id, p, []replica.BrokerID{1, 2, 3})
		}))
		w.runUntil("it has moved", func() bool { w.expandISR(p); return w.assignment(p).Target == nil })
	}
	removed := w.all[4]
	require.NoError(t, w.changeMember(4, controller.RemoveBroker))
	assertRejected(t, w.changeMember(4, controller.RemoveBroker), "not a member of the cluster")
	w.runUntil("it is no member", func() bool {
		q := w.active().machine.Quorum()
		return slices.Equal(q.Voters, []replica.BrokerID{1, 2, 3}) && len(q.Learners) == 0
	})
	assert.Contains(t, removed.warnings[len(removed.warnings)-1], "was removed from the cluster")
	require.NoError(t, w.createOn("trains", 4, 3))
	for p, a := range w.active().machine.Image().Assignments() {
		assert.NotContains(t, a.Replicas, replica.BrokerID(4), "%s", p)
	}

	w.kill(4)
	w.start(4)
	w.runFor(4 * session)
	_, known := w.active().machine.Image().Broker(4)
	assert.False(t, known, "a removed broker cannot rejoin with its old disk")
	assert.Contains(t, w.all[4].warnings[0], "was removed from the cluster")

	w.kill(4)
	w.all[4].disk = nil
	w.start(4)
	w.runUntil("broker 4 has rejoined", func() bool { return w.usable(4) })
	w.runUntil("broker 4 is a voter", func() bool { return slices.Contains(w.active().machine.Quorum().Voters, 4) })
	w.runFor(4 * session)
	assert.Contains(t, w.active().machine.Quorum().Voters, replica.BrokerID(4), "the earlier removal does not apply to the new member")
}

// A quorum can shrink from two voters to one. Committing that change needs both votes, so the departing voter must
// keep voting until then.
func TestOneOfTwoVotersIsRemoved(t *testing.T) {
	for _, kind := range []controller.MemberChangeKind{controller.TakeVote, controller.RemoveBroker} {
		w := startCluster(t, 2)
		was := w.active().id
		require.NoError(t, w.changeMember(3-was, kind))
		w.runUntil("one voter remains", func() bool {
			return w.active() != nil && slices.Equal(w.active().machine.Quorum().Voters, []replica.BrokerID{was})
		})
		w.kill(3 - was)
		w.runFor(2 * session)
		require.NoError(t, w.createOn("flights", 1, 1), kind)
		assertRejected(t, w.changeMember(was, controller.TakeVote), "no majority")
	}
}

// A broker added at run time joins, votes and gets replicas. It stays a member after all brokers restart with their
// original peer lists.
func TestABrokerIsAddedWhileTheOthersRun(t *testing.T) {
	w := newTestCluster(t, 4)
	old := w.ids[:3]
	w.peerLists = map[replica.BrokerID][]replica.BrokerID{1: old, 2: old, 3: old}
	for _, id := range old {
		w.start(id)
	}
	w.runUntil("all brokers are unfenced", func() bool { return w.usable(old...) })
	add := func(id replica.BrokerID, address string) error {
		return w.runCommand(func(m *quorum.Controller, command uint64) []controller.Effect {
			return m.ChangeMember(w.now, command, controller.MemberChange{Broker: id, Kind: controller.AddBroker, Address: address})
		})
	}
	w.start(4)
	w.runFor(4 * session)
	_, known := w.active().machine.Image().Broker(4)
	assert.False(t, known, "broker 4 has not been added")
	assertRejected(t, add(4, ""), "the address")
	assertRejected(t, add(3, "x:1"), "already")
	require.NoError(t, add(4, "wrong:1"))
	require.NoError(t, add(4, "host:9400"), "the address can be corrected until the broker joins")
	r, _ := w.active().machine.Image().Broker(4)
	assert.Equal(t, "host:9400", r.Address)
	w.runUntil("it has joined", func() bool { return w.usable(4) })
	w.runUntil("broker 4 is a voter", func() bool { return slices.Contains(w.active().machine.Quorum().Voters, 4) })
	assertRejected(t, add(4, "other:1"), "already")
	r, _ = w.active().machine.Image().Broker(4)
	assert.Equal(t, "host:9400", r.Address, "registration keeps the address")
	require.NoError(t, w.createOn("flights", 4, 3))
	on := 0
	for _, a := range w.active().machine.Image().Assignments() {
		if slices.Contains(a.Replicas, 4) {
			on++
		}
	}
	assert.Equal(t, 3, on)

	for _, id := range w.ids {
		w.kill(id)
	}
	for _, id := range w.ids {
		w.start(id)
	}
	w.runUntil("all brokers are unfenced again", func() bool { return w.usable(w.ids...) })
	w.kill(1)
	w.kill(2)
	w.runFor(4 * session)
	assert.Nil(t, w.active(), "two of four are no majority")
	w.start(2)
	w.runUntil("three of four voters elect a controller", func() bool { return w.active() != nil })
}

// The removed broker and one of the three other voters stop as soon as the command has returned.
func TestRemovedBrokerHasNoVote(t *testing.T) {
	for removed := range replica.BrokerID(4) {
		w := startCluster(t, 4)
		require.NoError(t, w.changeMember(removed+1, controller.RemoveBroker))
		w.kill(removed + 1)
		w.kill((removed+1)%4 + 1)

		w.runFor(4 * session)
		require.NoError(t, w.createOn("flights", 1, 2), "broker %d was removed", removed+1)
	}
}

// The removed broker's Raft member, by then a learner, has not been dropped yet.
func TestBrokerThatReturnsRightAfterItsRemovalVotes(t *testing.T) {
	for _, added := range []bool{true, false} {
		w := startCluster(t, 4)
		id := w.active().id%4 + 1
		require.NoError(t, w.changeMember(id, controller.RemoveBroker))
		w.kill(id)
		w.all[id].disk = nil

		if added {
			change := controller.MemberChange{Broker: id, Kind: controller.AddBroker, Address: "host:9400"}
			require.NoError(t, w.runCommand(func(m *quorum.Controller, command uint64) []controller.Effect {
				return m.ChangeMember(w.now, command, change)
			}))
		}
		w.start(id)
		w.runUntil("it is a voter again", func() bool {
			return w.usable(id) && slices.Contains(w.active().machine.Quorum().Voters, id)
		})
	}
}
