package lesson

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/cluster"
	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/lab"
	"logbook/engine/node"
)

func TestL21_ReplicasArePlacedInTurn(t *testing.T) {
	c := open(t.TempDir(), 1, 2, 3)
	defer c.Close()
	require.NoError(t, c.CreateTopic("routes", 3, 2))

	for id, want := range [][]cluster.BrokerID{{1, 2}, {2, 3}, {3, 1}} {
		a := lab.Must(c.Assignment(cluster.Partition{Topic: "routes", ID: id}))
		require.Equal(t, want, a.Replicas)
	}
}

func TestL21_ARecordIsCommittedOnlyWhenReplicated(t *testing.T) {
	c := open(t.TempDir(), 1, 2, 3)
	defer c.Close()
	require.NoError(t, c.CreateTopic("flights", 1, 3))
	require.NoError(t, c.Stop(2))
	var incomplete *node.ReplicationError
	require.ErrorAs(t, send(c, "DTW-ATL"), &incomplete)
	require.Contains(t, incomplete.Failed, cluster.BrokerID(2))
	s := lab.Must(c.Status(flights))
	require.Equal(t, int64(1), s.Replicas[0].LogEndOffset)
	require.False(t, s.Replicas[1].HasLag, "an unreachable replica has no lag")
	require.Zero(t, s.HighWatermark, "consumers do not see it")
	require.NoError(t, c.Start(2))
	require.NoError(t, c.CatchUp(ctx, flights, 2))
	require.EqualValues(t, 1, lab.Must(c.Status(flights)).HighWatermark, "control: replication commits it")
}

func TestL21_ARunningLeaderIsNotReplaced(t *testing.T) {
	c := diverge(t.TempDir())
	defer c.Close()

	_, err := c.Failover(ctx, flights)
	require.ErrorAs(t, err, new(*controller.LeaderStillAvailableError))
}

func TestL21_AReplicaThatIsNotInSyncNeverLeads(t *testing.T) {
	c := open(t.TempDir(), 1, 2)
	defer c.Close()
	require.NoError(t, c.CreateTopic("flights", 1, 2))
	require.NoError(t, c.Stop(1))
	require.Equal(t, cluster.BrokerID(2), lab.Must(c.Failover(ctx, flights)).New)
	require.NoError(t, send(c, "LAX-SJC"))
	require.NoError(t, c.Stop(2))
	require.NoError(t, c.Start(1))
	_, err := c.Failover(ctx, flights)
	var none *controller.NoEligibleReplicaError
	require.ErrorAs(t, err, &none)
	require.Equal(t, cluster.BrokerID(2), none.Leader, "the recorded leader stays")
	require.NoError(t, c.Start(2))
	require.NoError(t, c.Recover(ctx, flights, 1))
	require.NoError(t, c.Stop(2))
	require.EqualValues(t, 1, lab.Must(c.Failover(ctx, flights)).New, "control: back in the ISR, it is eligible")
}

func TestL21_CandidatesThatDisagreeDoNotLead(t *testing.T) {
	failover := func(logs map[int]string) error {
		dir := t.TempDir()
		c := open(dir, 1, 2, 3)
		require.NoError(t, c.CreateTopic("flights", 1, 3))
		require.NoError(t, c.Close())
		for id, value := range logs {
			log := lab.Must(commitlog.Open(fmt.Sprintf("%s/broker-%06d/topics/flights/partition-000000", dir, id), commitlog.Options{}))
			flight := lab.Departures(0, 1)[0]
			flight.Value = []byte(value)
			lab.Must(log.Append(flight))
			require.NoError(t, log.Close())
		}
		c = open(dir, 2, 3)
		defer c.Close()
		_, err := c.Failover(ctx, flights)
		return err
	}
	require.ErrorContains(t, failover(map[int]string{2: "ORD-LGA", 3: "BOS-DCA"}), "at offset 0")
	require.NoError(t, failover(map[int]string{2: "ORD-LGA", 3: "ORD-LGA"}), "control: identical logs")
}

func TestL21_ARecoveredBrokerStaysAFollower(t *testing.T) {
	dir := t.TempDir()
	c := diverge(dir)
	require.NoError(t, c.Recover(ctx, flights, 1))
	require.NoError(t, c.Close())

	c = open(dir, 1, 2, 3)
	defer c.Close()
	replicas := lab.Must(c.Status(flights)).Replicas
	require.True(t, replicas[0].InSync)
	require.False(t, replicas[0].Leader)
	require.True(t, replicas[1].Leader)
}
