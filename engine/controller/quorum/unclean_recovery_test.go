package quorum_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/controller/quorum"
	"logbook/engine/replica"
)

func (w *testCluster) setFlights(name, value string) {
	require.NoError(w.t, w.runCommand(func(m *quorum.Controller, id uint64) []controller.Effect {
		return m.ChangeTopic(w.now, id, controller.TopicChange{Name: "flights", Settings: map[string]*string{name: &value}})
	}))
}

// restartLastISRMember returns a cluster with a leaderless partition. Broker 1, the last ISR member, has restarted;
// broker 2 is eligible to lead but isolated; and broker 3 is out of sync.
func restartLastISRMember(t *testing.T) *testCluster {
	w := newMinISRCluster(t)
	w.setFlights("flush.messages", "1000")
	w.killAndAwaitFenced(3)
	w.startAndAwaitUnfenced(3)
	w.isolate(2, true)
	w.runFor(4 * session)
	w.killAndAwaitFenced(1)
	w.startAndAwaitUnfenced(1)
	w.runFor(2 * session)
	require.Equal(t, replica.None, w.assignment(flights).Leader, "broker 1 may have lost records that broker 2 has")
	return w
}

func (w *testCluster) awaitLeader() replica.BrokerID {
	w.runUntil("a leader is elected", func() bool { return w.assignment(flights).Leader != replica.None })
	return w.assignment(flights).Leader
}

func TestEligibleReplicaLeadsBeforeRestartedOne(t *testing.T) {
	w := restartLastISRMember(t)
	err := w.runCommand(func(m *quorum.Controller, id uint64) []controller.Effect { return m.Failover(w.now, id, flights) })
	assert.ErrorContains(t, err, "flights/0 has no leader")
	assert.ErrorContains(t, err, "broker 2 (has all acknowledged records")
	w.isolate(2, false)
	assert.EqualValues(t, 2, w.awaitLeader())
	assert.Empty(t, w.assignment(flights).Eligible)
	w.runUntil("all are in sync", func() bool { return w.expandISR(flights) })
	assert.Empty(t, w.assignment(flights).Restarted)
}

func TestRecoveryElectsMostCompleteLog(t *testing.T) {
	type logs = map[replica.BrokerID]controller.ReportReply
	for name, c := range map[string]struct {
		logs logs
		want replica.BrokerID
	}{
		"leader lost its log":   {logs{1: {LastEpoch: -1}, 2: {LogEndOffset: 3}}, 2},
		"follower lost its end": {logs{1: {LogEndOffset: 3}, 2: {LogEndOffset: 2}}, 1},
		"longer but diverged":   {logs{1: {LogEndOffset: 9}, 2: {LastEpoch: 1, LogEndOffset: 5}}, 2},
		"emptied by retention":  {logs{1: {LastEpoch: 1, LogEndOffset: 4}, 2: {LastEpoch: -1, LogStartOffset: 5, LogEndOffset: 5}}, 2},
		"both lost their logs":  {logs{3: {LogEndOffset: 1}}, 3},
		"one is corrupt":        {logs{1: {LogEndOffset: 9, Err: "corrupt"}, 2: {LogEndOffset: 3}}, 2},
		"both are corrupt":      {logs{1: {Err: "corrupt"}, 2: {Err: "corrupt"}}, replica.None},
	} {
		t.Run(name, func(t *testing.T) {
			w := restartLastISRMember(t)
			w.logs = c.logs
			w.restartEligibleReplica()
			w.runFor(2 * session)
			assert.Equal(t, c.want, w.assignment(flights).Leader)
			assert.Zero(t, w.active().machine.Quorum().UncleanElections)
		})
	}
}

func TestUncleanElectionEndsTheWait(t *testing.T) {
	w := restartLastISRMember(t)
	w.setFlights("unclean.leader.election.enable", "true")
	assert.EqualValues(t, 1, w.awaitLeader())
	w.runFor(session)
	assert.Equal(t, 1, w.all[3].machine.Quorum().UncleanElections)
	w.killAndAwaitFenced(3)
	w.startAndAwaitUnfenced(3)
	assert.Zero(t, w.all[3].machine.Quorum().UncleanElections, "replaying the journal does not repeat the alarm")

	w.killAndAwaitFenced(3)
	w.all[3].disk = nil
	w.startAndAwaitUnfenced(3)
	assert.Zero(t, w.all[3].machine.Quorum().UncleanElections, "nor does copying it to a new disk")
}

func TestSnapshotRaisesNoFalseUncleanElection(t *testing.T) {
	w := newTestCluster(t, 3)
	w.snapshot = 8
	for _, id := range w.ids {
		w.start(id)
	}
	w.runUntil("all brokers are unfenced", func() bool { return w.usable(w.ids...) })
	require.NoError(t, w.createOn("flights", 1, 1))
	w.runFor(session)
	w.killAndAwaitFenced(3)
	require.NoError(t, w.runCommand(func(m *quorum.Controller, id uint64) []controller.Effect {
		return m.Reassign(w.now, id, flights, []replica.BrokerID{2})
	}))
	w.runUntil("the new replica is in sync", func() bool { return w.expandISR(flights) })
	w.runUntil("it leads", func() bool { return w.assignment(flights).Leader == 2 })
	for i := range 30 {
		w.setFlights("retention.ms", fmt.Sprint(i))
	}
	w.startAndAwaitUnfenced(3)
	assert.Zero(t, w.all[3].machine.Quorum().UncleanElections)
	assert.Empty(t, w.all[3].warnings)
}

// restartEligibleReplica restarts broker 2 after restartLastISRMember, so that the logs must be compared.
func (w *testCluster) restartEligibleReplica() {
	w.kill(2)
	w.isolate(2, false)
	w.startAndAwaitUnfenced(2)
}

func (w *testCluster) dropReportRequests(id replica.BrokerID) {
	w.drop = func(to replica.BrokerID, m controller.Message) bool {
		_, asks := m.(controller.AskReport)
		return asks && to == id
	}
}

// No leader is elected while a replica's answer is missing, and the replica that lost records then leaves the ISR.
func TestRecoveryWaitsForEveryLog(t *testing.T) {
	w := restartLastISRMember(t)
	w.logs = map[replica.BrokerID]controller.ReportReply{1: {LogEndOffset: 1}, 2: {LogEndOffset: 3}}
	w.dropReportRequests(2)
	w.restartEligibleReplica()
	w.runFor(20 * session)
	require.Equal(t, replica.None, w.assignment(flights).Leader)
	w.drop = nil
	assert.EqualValues(t, 2, w.awaitLeader())
	assert.Equal(t, []replica.BrokerID{2}, w.assignment(flights).ISR)
}

func TestUncleanElectionWaitsForEveryRunningReplica(t *testing.T) {
	w := restartLastISRMember(t)
	w.logs = map[replica.BrokerID]controller.ReportReply{1: {LogEndOffset: 1}, 3: {LogEndOffset: 3}}
	w.dropReportRequests(3)
	require.NotSame(t, w.all[3], w.active(), "its own report cannot be dropped")

	w.setFlights("unclean.leader.election.enable", "true")
	w.runFor(20 * session)
	require.Equal(t, replica.None, w.assignment(flights).Leader)

	w.drop = nil
	assert.EqualValues(t, 3, w.awaitLeader())
}

// If only an out-of-sync replica is readable, its election is unclean even though every replica answered.
func TestRecoveryWithoutACompleteLogIsUnclean(t *testing.T) {
	w := newMinISRCluster(t)
	w.setFlights("flush.messages", "1000")
	w.setFlights("unclean.leader.election.enable", "true")
	for _, id := range []replica.BrokerID{3, 2} {
		w.killAndAwaitFenced(id)
		w.startAndAwaitUnfenced(id)
	}
	require.Equal(t, []replica.BrokerID{2}, w.assignment(flights).Restarted)

	w.logs = map[replica.BrokerID]controller.ReportReply{1: {Err: "corrupt"}, 2: {Err: "corrupt"}}
	w.unusable[1] = []controller.Partition{flights}
	w.runFor(10 * session)
	require.Equal(t, replica.None, w.assignment(flights).Leader, "broker 3 has no records")

	w.logs[3] = controller.ReportReply{LogEndOffset: 1}
	w.runUntil("broker 3 leads", func() bool { return w.assignment(flights).Leader == 3 })
	a := w.assignment(flights)
	assert.Equal(t, a.LeaderEpoch, a.UncleanEpoch)
}

func TestRecoveryPrefersIntactLog(t *testing.T) {
	type logs = map[replica.BrokerID]controller.ReportReply
	repaired := controller.ReportReply{LogEndOffset: 5, Repaired: true}
	for name, c := range map[string]struct {
		logs logs
		want replica.BrokerID
	}{
		"equally long":            {logs{1: repaired, 2: {LogEndOffset: 5}}, 2},
		"shorter, but in sync":    {logs{1: repaired, 2: {LogEndOffset: 4}}, 2},
		"empty":                   {logs{1: repaired, 2: {LastEpoch: -1}}, 1},
		"shorter and out of sync": {logs{1: repaired, 2: {Err: "corrupt"}, 3: {LogEndOffset: 4}}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := restartLastISRMember(t)
			w.logs = c.logs
			w.rebuildFails = true
			w.unusable[1] = []controller.Partition{flights}
			w.restartEligibleReplica()
			require.Equal(t, c.want, w.awaitLeader())

			epoch := w.assignment(flights).LeaderEpoch
			w.runFor(10 * session)
			assert.Equal(t, epoch, w.assignment(flights).LeaderEpoch, "elections end")
			assert.NotContains(t, w.assignment(flights).Restarted, replica.BrokerID(1))
		})
	}
}

func TestEmptyCandidatesWinOverRepairedReplica(t *testing.T) {
	w := restartLastISRMember(t)
	w.logs = map[replica.BrokerID]controller.ReportReply{
		1: {LastEpoch: -1},
		2: {LastEpoch: -1},
		3: {LogEndOffset: 5, Repaired: true}, // never committed
	}
	w.restartEligibleReplica()
	assert.EqualValues(t, 1, w.awaitLeader())
}

func TestUncleanElectionsCompareLogs(t *testing.T) {
	for name, allow := range map[string]func(*testCluster){
		"setting": func(w *testCluster) { w.setFlights("unclean.leader.election.enable", "true") },
		"command": func(w *testCluster) {
			require.NoError(w.t, w.runCommand(func(m *quorum.Controller, id uint64) []controller.Effect {
				return m.Elect(w.now, id, controller.Election{Partition: flights, Unclean: true})
			}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, log := range []controller.ReportReply{{LastEpoch: -1}, {Err: "missing"}} {
				w := restartLastISRMember(t)
				w.logs = map[replica.BrokerID]controller.ReportReply{1: log, 3: {LogEndOffset: 2}}
				allow(w)
				assert.EqualValues(t, 3, w.assignment(flights).Leader, "elected before the command returns")
			}
		})
	}
}

func TestUncleanElectionKeepsCorruptLeaderThatIsAhead(t *testing.T) {
	w := restartLastISRMember(t)
	w.setFlights("unclean.leader.election.enable", "true")
	require.EqualValues(t, 1, w.awaitLeader())

	w.unusable[1] = []controller.Partition{flights}
	w.logs = map[replica.BrokerID]controller.ReportReply{1: {LogEndOffset: 99, Err: "corrupt"}}
	for end := range int64(12) {
		w.logs[3] = controller.ReportReply{LogEndOffset: end}
		w.runFor(session)
		require.EqualValues(t, 1, w.assignment(flights).Leader)
	}
	w.runFor(10 * session)
	assert.EqualValues(t, 1, w.assignment(flights).Leader, "it has intact records that broker 3 lacks")
}
