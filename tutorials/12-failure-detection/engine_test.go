package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/controller"
	"logbook/engine/lab"
	"logbook/engine/lab/stage"
	"logbook/engine/replica"
	"logbook/tutorials/rawkafka"
	"logbook/tutorials/setup"
)

func TestL12_LocalGuessesProduceTwoLeaders(t *testing.T) {
	toOld, toNew, _ := splitEngine("first-alive", stage.AcksLeader)
	require.NoError(t, toOld.Err)
	require.NoError(t, toNew.Err)
	require.Equal(t, toOld.Offset, toNew.Offset)

	toOld, _, _ = splitEngine("quorum", stage.AcksLeader)
	require.Error(t, toOld.Err, "control: with the controller of lesson 10, the old leader has stopped by then")
}

func TestL12_StartingBrokersDoNotElectThemselves(t *testing.T) {
	leaders := func(opt controller.FirstAliveElectionOptions) (ids []replica.BrokerID) {
		brokers := []replica.BrokerID{1, 2, 3}
		for _, id := range brokers {
			view := lab.Must(controller.NewFirstAliveElection(id, brokers, opt))
			view.AddTopic("flights", 1, 3, nil)
			a, _ := view.Assignment(flights)
			ids = append(ids, a.Leader)
		}
		return ids
	}

	// Broker 3 waits to hear from the others, in case one of them already leads.
	require.Equal(t, []replica.BrokerID{3, 3, replica.None}, leaders(controller.FirstAliveElectionOptions{}))
	require.Equal(t, []replica.BrokerID{1, 2, 3}, leaders(controller.FirstAliveElectionOptions{AssumeDead: true}),
		"control: each leads if it assumes that the others are dead")
}

func TestL12_ClientsFollowTheLeaderThroughAKill(t *testing.T) {
	withProcesses(func(c *client.Client, addresses []string, leader int) {
		old := addresses[leader-1]
		follower := addresses[leader%3]
		require.Contains(t, fetchJSON(follower), old, "a follower redirects")
		require.NotContains(t, fetchJSON(old), "not_leader", "control: the leader serves the fetch")
		require.Contains(t, rawkafka.SendFrame(follower, 1<<30, ""), "too_large")

		killAndRestart(c, leader)
		require.Contains(t, fetchJSON(old), "not_leader")
		require.Equal(t, "DTW-ATL\nLAX-SJC\n", setup.Logbook("", "consume", "flights", "--broker", old))
	})
}
