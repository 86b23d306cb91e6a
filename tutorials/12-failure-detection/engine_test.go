package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/client"
)

func TestL12_ClientsFollowTheLeaderThroughAKill(t *testing.T) {
	withProcesses(func(c *client.Client, addresses []string, leader int) {
		require.Contains(t, fetchJSON(addresses[leader%3]), addresses[leader-1], "a follower redirects")
		require.NotContains(t, fetchJSON(addresses[leader-1]), "not_leader", "control: before the kill, the leader serves the fetch")
		returned, read := killLeader(c, leader)
		require.Equal(t, []string{"DTW-ATL", "LAX-SJC"}, read)
		require.Equal(t, "follower", returned.Role)
		require.Contains(t, fetchJSON(addresses[leader-1]), "not_leader")
	})
}
