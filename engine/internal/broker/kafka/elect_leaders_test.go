package kafka_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

// ElectLeaders restores the preferred leader after its restart, and rejects an unnecessary election.
func TestPreferredLeaderElection(t *testing.T) { synctest.Test(t, testPreferredLeaderElection) }

func testPreferredLeaderElection(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
	k := client(t, c)
	require.NoError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr())
	first := c.Leader("t", 0)
	elect := func(all bool) (codes []int16) {
		q := kmsg.NewPtrElectLeadersRequest()
		if !all {
			qt := kmsg.NewElectLeadersRequestTopic()
			qt.Topic, qt.Partitions = "t", []int32{0}
			q.Topics = append(q.Topics, qt)
		}
		r, err := k.Request(t.Context(), q)
		require.NoError(t, err)
		for _, rt := range r.(*kmsg.ElectLeadersResponse).Topics {
			for _, p := range rt.Partitions {
				codes = append(codes, p.ErrorCode)
			}
		}
		return codes
	}
	assert.Equal(t, []int16{kerr.ElectionNotNeeded.Code}, elect(false))
	assert.Empty(t, elect(true), "partitions that need no election are omitted")
	c.Crash(first)
	require.Eventually(t, func() bool { return c.Leader("t", 0) != first }, 20*time.Second, 5*time.Millisecond)
	c.Restart(first)
	require.Eventually(t, func() bool {
		codes := elect(false)
		return len(codes) == 1 && (codes[0] == 0 || codes[0] == kerr.ElectionNotNeeded.Code)
	}, 20*time.Second, 20*time.Millisecond)
	require.Eventually(t, func() bool { return c.Leader("t", 0) == first }, 20*time.Second, 5*time.Millisecond)
	require.NoError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr())
}
