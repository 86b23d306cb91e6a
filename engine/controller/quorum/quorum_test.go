package quorum_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"logbook/engine/controller"
	"logbook/engine/replica"
)

// The cluster is bootstrapped only when all brokers have started, and then replicates metadata to each.
func TestBootstrap(t *testing.T) {
	w := newTestCluster(t, 3)
	w.start(1)
	w.start(3)
	w.runFor(3 * session)
	for _, id := range []replica.BrokerID{1, 3} {
		assert.False(t, w.all[id].machine.Quorum().Formed)
	}
	assert.Contains(t, w.all[1].warnings[0], "waiting for broker 2")
	w.start(2)
	w.runUntil("all brokers are unfenced", func() bool { return w.usable(1, 2, 3) })
	cluster := w.all[1].machine.Quorum().Cluster
	for _, b := range w.all {
		assert.Equal(t, cluster, b.machine.Quorum().Cluster)
		assert.Equal(t, []replica.BrokerID{1, 2, 3}, b.machine.Quorum().Voters)
	}
	require.NoError(t, w.createTopic("flights"))
	w.runUntil("all brokers have applied the topic", func() bool {
		return !slices.ContainsFunc(w.ids, func(id replica.BrokerID) bool { return w.all[id].assigned[flights].Leader != 1 })
	})
}

// A member does not vote until its Raft state is persisted.
func TestVoteWaitsForPersist(t *testing.T) {
	w := startCluster(t, 3)
	b := w.all[2]
	b.failing = true
	w.kill(1)
	w.runUntil("a vote was asked for", func() bool { return b.storing })
	b.sent = nil
	w.runFor(2 * session)
	for _, m := range b.sent {
		assert.IsNotType(t, controller.RaftMessage{}, m, "no Raft message is sent while the journal write fails")
		assert.IsNotType(t, controller.BrokerHeartbeatAck{}, m)
	}
	assert.Nil(t, w.active(), "with one broker dead and another that stores nothing there is no majority")
	b.failing = false
	w.runUntil("a controller is elected once it can be stored", func() bool { return w.active() != nil })
	assert.NotEmpty(t, b.warnings, "a warning is logged")
}

// An isolated leader's lease expires before its successor is elected.
func TestLeaseExpiresBeforeElection(t *testing.T) {
	for _, victim := range []replica.BrokerID{1, 2} {
		w := startCluster(t, 3)
		require.NoError(t, w.createTopic("flights"))
		w.runUntil("broker 1 leads", func() bool { return w.all[1].assigned[flights].Leader == 1 && w.now.Before(w.all[1].lease) })
		if victim != 1 {
			w.kill(1)
			w.runUntil("another broker leads", func() bool { a := w.assignment(flights); return a.Leader > 1 && w.usable(a.Leader) })
			w.start(1)
			w.runUntil("the broker is unfenced", func() bool { return w.usable(1) })
			victim = w.assignment(flights).Leader
			w.runUntil("all are in sync", func() bool { return w.expandISR(flights) })
		}
		w.isolate(victim, true)
		began, old := w.now, w.all[victim]
		w.runUntil("another broker leads", func() bool {
			for _, id := range w.ids {
				if a := w.all[id].assigned[flights]; id != victim && a.Leader == id {
					return true
				}
			}
			return false
		})
		assert.False(t, w.now.Before(old.lease), "the old leader may still serve, until %v, at %v", old.lease, w.now)
		assert.False(t, old.lease.After(began.Add(session*3/4)), "nobody gives a lease without a majority, not even to itself")
		w.isolate(victim, false)
		w.runUntil("the broker is unfenced", func() bool { return w.usable(victim) && old.assigned[flights].Leader != victim })
	}
}

// expandISR makes the leader propose adding all replicas to the ISR, unless one of their brokers is fenced. Tests poll
// it: it returns true once the ISR is complete.
func (w *testCluster) expandISR(p controller.Partition) bool {
	a := w.assignment(p)
	if len(a.ISR) == len(a.Replicas) {
		return true
	}
	if a.Leader != replica.None && w.usable(a.Replicas...) {
		next := a.Clone()
		next.Version++
		next.ISR = slices.Sorted(slices.Values(a.Replicas))
		b := w.all[a.Leader]
		w.perform(b, b.machine.Propose(w.now, p, next))
	}
	return false
}

// An ISR proposal must match the current leader, epoch and version, and cannot add fenced brokers.
func TestProposals(t *testing.T) {
	w := startCluster(t, 3)
	require.NoError(t, w.createTopic("flights"))
	leader := w.all[1]
	w.runUntil("broker 1 leads", func() bool { return leader.assigned[flights].Leader == 1 })
	good := leader.assigned[flights].Clone()
	good.Version++
	good.ISR = []replica.BrokerID{1, 2}
	for name, spoil := range map[string]func(*replica.Assignment){
		"an old version":    func(a *replica.Assignment) { a.Version-- },
		"wrong epoch":       func(a *replica.Assignment) { a.LeaderEpoch++ },
		"wrong leader":      func(a *replica.Assignment) { a.Leader = 2 },
		"other replicas":    func(a *replica.Assignment) { a.Replicas = []replica.BrokerID{1, 2} },
		"a later version":   func(a *replica.Assignment) { a.Version += 5 },
		"leader not in ISR": func(a *replica.Assignment) { a.ISR = []replica.BrokerID{2} },
	} {
		bad := good.Clone()
		spoil(&bad)
		n := len(leader.rejected)
		w.perform(leader, leader.machine.Propose(w.now, flights, bad))
		w.runUntil(name, func() bool { return len(leader.rejected) > n })
		assert.True(t, leader.rejected[n].Unsure, name)
	}
	w.perform(leader, leader.machine.Propose(w.now, flights, good))
	w.runUntil("the ISR change is committed", func() bool { return slices.Equal(leader.assigned[flights].ISR, []replica.BrokerID{1, 2}) })
	w.kill(3)
	w.runUntil("broker 3 is fenced", func() bool { return !w.usable(3) })
	next := leader.assigned[flights].Clone()
	next.Version++
	next.ISR = []replica.BrokerID{1, 2, 3}
	w.perform(leader, leader.machine.Propose(w.now, flights, next))
	w.runUntil("the ISR is committed without the fenced broker", func() bool { return leader.assigned[flights].Version == next.Version })
	assert.Equal(t, []replica.BrokerID{1, 2}, leader.assigned[flights].ISR)
	next.Version++
	next.ISR = []replica.BrokerID{1, 3}
	w.perform(leader, leader.machine.Propose(w.now, flights, next))
	w.runUntil("the rest of the proposal is committed", func() bool { return slices.Equal(leader.assigned[flights].ISR, []replica.BrokerID{1}) })
}

// lastInSyncDead returns a three-broker cluster whose only ISR member has died.
func lastInSyncDead(t *testing.T) *testCluster {
	w := startCluster(t, 3)
	require.NoError(t, w.createTopic("flights"))
	w.runUntil("broker 1 leads", func() bool { return w.all[1].assigned[flights].Leader == 1 })
	alone := w.all[1].assigned[flights].Clone()
	alone.Version++
	alone.ISR = []replica.BrokerID{1}
	w.perform(w.all[1], w.all[1].machine.Propose(w.now, flights, alone))
	w.runUntil("the ISR change is committed", func() bool { return len(w.assignment(flights).ISR) == 1 })
	w.kill(1)
	w.runUntil("nobody leads", func() bool { return w.active() != nil && w.assignment(flights).Leader == replica.None })
	return w
}

func TestTheLastInSyncReplicaIsWaitedFor(t *testing.T) {
	w := lastInSyncDead(t)
	w.runFor(5 * session)
	assert.Equal(t, []any{replica.None, []replica.BrokerID{1}}, []any{w.assignment(flights).Leader, w.assignment(flights).ISR})
	b := w.active()
	w.perform(b, b.machine.Failover(w.now, 1, flights))
	none := &controller.NoEligibleReplicaError{}
	require.ErrorAs(t, b.done[1].Err, &none)
	assert.Contains(t, none.Reasons[1], "sends no heartbeats")
	epoch := w.assignment(flights).LeaderEpoch
	w.start(1)
	w.runUntil("it leads again", func() bool { return w.assignment(flights).Leader == 1 })
	assert.Greater(t, w.assignment(flights).LeaderEpoch, epoch)
	w.runUntil("broker 1 has applied the election", func() bool { return w.all[1].assigned[flights].Leader == 1 })
	assert.Greater(t, w.all[1].assigned[flights].LeaderEpoch, epoch, "never in its old epoch")
}

// A broker that restarts within its session still gets a new broker epoch, loses leadership and leaves the ISR.
func TestAQuickRestart(t *testing.T) {
	w := startCluster(t, 3)
	require.NoError(t, w.createTopic("flights"))
	w.runUntil("broker 1 leads", func() bool { return w.all[1].assigned[flights].Leader == 1 })
	before := w.assignment(flights)
	w.kill(1)
	w.start(1)
	w.runUntil("the new broker epoch is registered", func() bool { a := w.assignment(flights); return a.LeaderEpoch > before.LeaderEpoch })
	assert.NotContains(t, w.assignment(flights).ISR, replica.BrokerID(1))
	assert.NotEqual(t, replica.BrokerID(1), w.assignment(flights).Leader)
	w.runUntil("the broker is unfenced", func() bool { return w.usable(1) })
	assert.NotEqual(t, before.LeaderEpoch, w.all[1].assigned[flights].LeaderEpoch)
}

// A broker stays fenced until it has caught up with the metadata log.
func TestBrokerIsFencedUntilCaughtUp(t *testing.T) {
	w := startCluster(t, 3)
	require.NoError(t, w.createTopic("flights"))
	w.kill(3)
	w.drop = func(to replica.BrokerID, m controller.Message) bool {
		r, ok := m.(controller.RaftMessage)
		var q raftpb.Message
		return ok && to == 3 && proto.Unmarshal(r.Data, &q) == nil && q.GetType() == raftpb.MsgApp
	}
	w.start(3)
	w.runUntil("the new broker epoch is registered", func() bool {
		r, _ := w.active().machine.Image().Broker(3)
		return r.Fenced
	})
	w.runFor(3 * session)
	assert.False(t, w.usable(3))
	w.drop = nil
	w.runUntil("it has caught up", func() bool { return w.usable(3) })
}

// A replica that its broker reports as unusable cannot join the ISR.
func TestAnUnusableReplicaIsNotInSync(t *testing.T) {
	w := startCluster(t, 3)
	require.NoError(t, w.createTopic("flights"))
	w.runUntil("broker 1 leads", func() bool { return w.all[1].assigned[flights].Leader == 1 })
	w.unusable[3], w.rebuildFails = []controller.Partition{flights}, true
	w.runUntil("broker 3 leaves the ISR", func() bool { return !slices.Contains(w.assignment(flights).ISR, 3) })
	next := w.assignment(flights).Clone()
	next.Version++
	next.ISR = []replica.BrokerID{1, 2, 3}
	w.perform(w.all[1], w.all[1].machine.Propose(w.now, flights, next))
	w.runUntil("the proposal is committed", func() bool { return w.assignment(flights).Version == next.Version })
	assert.Equal(t, []replica.BrokerID{1, 2}, w.assignment(flights).ISR)
}

// With unclean.leader.election.enable, a replica outside the ISR is elected as a last resort. The election is counted
// and logged.
func TestUncleanElection(t *testing.T) {
	w := lastInSyncDead(t)
	b, yes := w.active(), "true"
	w.perform(b, b.machine.ChangeTopic(w.now, 5, controller.TopicChange{Name: "flights", Settings: map[string]*string{"unclean.leader.election.enable": &yes}}))
	w.runUntil("another broker leads", func() bool { return w.assignment(flights).Leader > 1 })
	assert.Equal(t, []replica.BrokerID{w.assignment(flights).Leader}, w.assignment(flights).ISR)
	assert.Equal(t, 1, b.machine.Quorum().UncleanElections)
	assert.True(t, slices.ContainsFunc(b.warnings, func(s string) bool { return strings.Contains(s, "may be lost") }))
	second := w.assignment(flights).Leader
	w.start(1)
	w.runUntil("the broker is unfenced", func() bool { return w.usable(1) })
	w.kill(second)
	w.runUntil("the third leads at once", func() bool { l := w.assignment(flights).Leader; return l != replica.None && l != second })
}

// A broker that lost its disk joins as a new Raft member, so it cannot vote twice in a term.
func TestALostDiskIsANewMember(t *testing.T) {
	w := startCluster(t, 3)
	require.NoError(t, w.createTopic("flights"))
	w.kill(3)
	w.all[3].disk = nil
	w.start(3)
	w.runFor(session / 4)
	assert.False(t, w.all[3].machine.Quorum().Formed, "the old member's session must expire first")
	w.runUntil("the new member replaces the old one", func() bool { return w.usable(3) })
	w.runUntil("broker 3 has caught up", func() bool { return w.all[3].assigned[flights].Version > 0 })
	assert.Equal(t, []replica.BrokerID{1, 2, 3}, w.all[3].machine.Quorum().Voters)
	w.kill(1) // without broker 1, the quorum needs the vote of the broker that lost its disk
	w.runUntil("they elect one", func() bool { b := w.active(); return b != nil && b.id != 1 && !w.usable(1) })
}

// If a majority of the brokers lose their disks, they must not bootstrap a second cluster.
func TestNoSecondCluster(t *testing.T) {
	w := startCluster(t, 3)
	cluster := w.all[3].machine.Quorum().Cluster
	for _, id := range []replica.BrokerID{1, 2} {
		w.kill(id)
		w.all[id].disk = nil
	}
	w.start(1)
	w.start(2)
	w.runFor(10 * session)
	for _, id := range []replica.BrokerID{1, 2} {
		assert.False(t, w.all[id].machine.Quorum().Formed)
	}
	assert.Equal(t, cluster, w.all[3].machine.Quorum().Cluster)
}

// A broker of another cluster is ignored with a warning.
func TestForeignClusterIsIgnored(t *testing.T) {
	w := startCluster(t, 3)
	w.kill(3)
	w2 := newTestCluster(t, 3)
	// Give the second cluster a different random seed (the starts field), so that it generates a different cluster ID.
	w2.starts = 100
	for _, id := range w2.ids {
		w2.start(id)
	}
	w2.runUntil("all brokers are unfenced", func() bool { return w2.usable(1, 2, 3) })
	w.all[3].disk = w2.all[3].disk
	w.start(3)
	w.runFor(5 * session)
	assert.False(t, w.usable(3))
	assert.True(t, slices.ContainsFunc(append(w.all[3].warnings, w.active().warnings...), func(s string) bool {
		return strings.Contains(s, "it belongs to cluster")
	}), "a warning is logged")
	assert.True(t, w.usable(1, 2), "the cluster stays available")
}

// Snapshots limit the size of the stored Raft log, and preserve the metadata.
func TestSnapshots(t *testing.T) {
	w := newTestCluster(t, 3)
	w.snapshot = 8
	for _, id := range w.ids {
		w.start(id)
	}
	w.runUntil("all brokers are unfenced", func() bool { return w.usable(1, 2, 3) })
	w.kill(3)
	w.runUntil("the broker is fenced", func() bool { return !w.usable(3) })
	for i := range 40 {
		require.NoError(t, w.createTopic(string(rune('a'+i%26))+string(rune('a'+i/26))))
	}
	assert.Less(t, len(w.all[1].disk), 60, "without snapshots, 40 topics take 80 journal records")
	w.start(3) // the entries that broker 3 missed were compacted, so it needs a snapshot
	w.runUntil("it has caught up", func() bool { return w.usable(3) && len(w.all[3].machine.Image().Topics()) == 40 })
	w.runFor(session) // let every broker apply the last entries
	want := w.active().machine.Image().Records()
	for _, id := range w.ids {
		w.kill(id)
	}
	for _, id := range w.ids {
		w.start(id)
		assert.Equal(t, want, w.all[id].machine.Image().Records(), "broker %d restores all metadata from its own disk", id)
	}

	// Wait until every restarted broker has registered and been granted a leadership lease. Waiting for "unfenced" would
	// return too early, because the metadata restored from disk already says so.
	w.runUntil("all brokers have registered again", func() bool {
		return !slices.ContainsFunc(w.ids, func(id replica.BrokerID) bool { return !w.all[id].lease.After(w.now) })
	})
	require.NoError(t, w.createTopic("after-restart"))
	w.runFor(session)
	for _, id := range w.ids {
		assert.Len(t, w.all[id].machine.Image().Topics(), 41, "broker %d", id)
	}
}

// A controlled shutdown transfers partition and Raft leadership without waiting for a timeout.
func TestControlledShutdown(t *testing.T) {
	w := startCluster(t, 3)
	require.NoError(t, w.createTopic("flights"))
	leader := w.all[1]
	w.runUntil("broker 1 leads", func() bool { return leader.assigned[flights].Leader == 1 })
	assert.False(t, leader.machine.Left())
	began := w.now
	w.perform(leader, leader.machine.Leave(w.now))
	w.runUntil("it has left", leader.machine.Left)
	assert.Less(t, w.now.Sub(began), session/2, "no timeout was needed")
	assert.NotEqual(t, replica.BrokerID(1), w.assignment(flights).Leader)
	w.kill(1)
	w.start(1)
	w.runUntil("the broker is unfenced", func() bool { return w.usable(1) })
}

// An unusable replica, such as one with a corrupt log, leaves the ISR and is rebuilt, unless it is the last ISR member.
func TestRebuildUnusableReplica(t *testing.T) {
	w := startCluster(t, 3)
	require.NoError(t, w.createTopic("flights"))
	w.runUntil("broker 1 leads", func() bool { return w.all[1].assigned[flights].Leader == 1 })
	w.unusable[1] = []controller.Partition{flights}
	w.runUntil("another broker leads", func() bool { return w.assignment(flights).Leader > 1 })
	assert.Equal(t, []replica.BrokerID{2, 3}, w.assignment(flights).ISR)
	w.runUntil("the replica is rebuilt", func() bool { return slices.Contains(w.all[1].rebuilt, flights) })

	leader := w.all[w.assignment(flights).Leader]
	alone := w.assignment(flights).Clone()
	alone.Version++
	alone.ISR = []replica.BrokerID{leader.id}
	w.perform(leader, leader.machine.Propose(w.now, flights, alone))
	w.runUntil("the leader is the last ISR member", func() bool { return len(w.assignment(flights).ISR) == 1 })
	w.unusable[leader.id] = []controller.Partition{flights}
	w.runFor(5 * session)
	assert.Empty(t, leader.rebuilt, "it may be the last good copy")
	assert.Equal(t, leader.id, w.assignment(flights).Leader)
}

// A topic can be created while a failed broker is not yet fenced. That broker leads none of its partitions.
func TestCreateTopicDuringBrokerFailure(t *testing.T) {
	w := startCluster(t, 3)
	active := w.active().id
	failed := active%3 + 1
	w.kill(failed)
	require.True(t, w.usable(failed))
	require.NoError(t, w.createOn("flights", 3, 3))
	for p := range 3 {
		a := w.assignment(controller.Partition{Topic: "flights", ID: p})
		assert.Len(t, a.Replicas, 3)
		assert.NotContains(t, a.ISR, failed)
		assert.Contains(t, a.ISR, a.Leader)
	}
	w.start(failed)
	w.runUntil("the broker is unfenced", func() bool { return w.usable(failed) })
	w.kill(failed)
	require.ErrorContains(t, w.createOn("alone", 3, 1), "cannot be reached", "its replica would be the only one")
}

// A broker that was down while a topic was deleted and recreated removes its old replicas.
func TestRecreateTopicWhileBrokerIsDown(t *testing.T) {
	w := startCluster(t, 3)
	require.NoError(t, w.createTopic("flights"))
	w.runUntil("all have it", func() bool { return w.all[3].assigned[flights].Version > 0 })
	w.kill(3)
	w.runUntil("the broker is fenced", func() bool { return !w.usable(3) })
	b := w.active()
	w.perform(b, b.machine.ChangeTopic(w.now, 7, controller.TopicChange{Name: "flights", Delete: true}))
	w.runUntil("it is deleted", func() bool { _, ok := b.done[7]; return ok })
	require.NoError(t, b.done[7].Err)
	require.NoError(t, w.createTopic("flights"))
	w.start(3)
	w.runUntil("the broker is unfenced", func() bool { return w.usable(3) })
	require.Len(t, w.all[3].removed, 1)
	assert.Equal(t, "flights", w.all[3].removed[0].Topic)
}

// A fourth broker joins after the other three restart with it in their peer lists.
func TestABrokerIsAdded(t *testing.T) {
	w := startCluster(t, 3)
	require.NoError(t, w.createTopic("flights"))
	w.ids = append(w.ids, 4)
	w.all[4] = &testBroker{id: 4}
	for _, id := range []replica.BrokerID{1, 2, 3} {
		w.kill(id)
		w.start(id)
		w.runUntil("the broker is unfenced", func() bool { return w.usable(id) })
	}
	w.start(4)
	w.runUntil("the broker is unfenced", func() bool { return w.usable(1, 2, 3, 4) })
	assert.Equal(t, []replica.BrokerID{1, 2, 3, 4}, w.active().machine.Quorum().Voters)
	w.kill(1)
	w.runUntil("three of four elect one", func() bool { return w.active() != nil && !w.usable(1) })
}
