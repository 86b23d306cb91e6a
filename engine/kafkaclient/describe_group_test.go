package kafkaclient_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
	"logbook/engine/stream"
)

func TestDescribeGroupWaitsForTheCoordinator(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Topics: map[string]int{"t": 1}})
	require.NoError(t, dial(t, c.Addrs()...).SetOffsets(t.Context(), "g", map[stream.Partition]int64{{Topic: "t"}: 0}))
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(c.Addrs()...))
	require.NoError(t, err)
	defer admin.Close()
	coordinator := admin.FindGroupCoordinators(t.Context(), "g")["g"]
	require.NoError(t, coordinator.Err)
	k := dial(t, c.Addrs()...)
	for i, fault := range []func(){
		func() {
			c.FailRequests(kafkatest.Requests{Type: "FindCoordinator", Count: 2}, "COORDINATOR_NOT_AVAILABLE")
		},
		func() { c.Crash(int(coordinator.NodeID)) },
	} {
		fault()
		g, err := k.DescribeGroup(t.Context(), "g")
		require.NoError(t, err, "fault %d", i)
		require.Len(t, g.Offsets, 1)
		require.Zero(t, c.PendingFaults())
	}
}

func TestDescribeGroupOfEachType(t *testing.T) {
	t.Parallel()
	c, ctx := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 1}}), t.Context()
	c.Produce("t", "a", "b", "c")
	k, p := dial(t, c.Addrs()...), stream.Partition{Topic: "t"}
	raw, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...))
	require.NoError(t, err)
	defer raw.Close()

	require.NoError(t, k.SetOffsets(ctx, "classic", map[stream.Partition]int64{p: 1}))
	_, err = k.JoinGroup(ctx, "classic", stream.MemberOptions{Topics: []string{"t"}})
	require.NoError(t, err)

	require.NoError(t, k.SetOffsets(ctx, "consumer", map[stream.Partition]int64{p: 1}))
	join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	join.Group, join.MemberID, join.SubscribedTopicNames, join.RebalanceTimeoutMillis = "consumer", "m", []string{"t"}, 60_000
	join.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	joined, err := join.RequestWith(ctx, raw)
	require.NoError(t, err)
	require.Zero(t, joined.ErrorCode)

	start := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	start.GroupID = "share"
	start.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 1}}}}
	started, err := start.RequestWith(ctx, raw)
	require.NoError(t, err)
	require.Zero(t, started.ErrorCode)
	share := kmsg.NewPtrShareGroupHeartbeatRequest()
	share.GroupID, share.MemberID, share.SubscribedTopicNames = "share", "m", []string{"t"}
	shared, err := share.RequestWith(ctx, raw)
	require.NoError(t, err)
	require.Zero(t, shared.ErrorCode)

	for _, name := range []string{"classic", "consumer", "share"} {
		g, err := k.DescribeGroup(ctx, name)
		require.NoError(t, err, name)
		assert.Equal(t, "Stable", g.State, name)
		assert.Equal(t, [][]stream.Partition{{p}}, slices.Collect(maps.Values(g.Members)), name)
		assert.Equal(t, []stream.GroupOffset{{Partition: p, Offset: 1, HighWatermark: 3, Lag: 2}}, g.Offsets, name)
	}
	_, err = k.DescribeGroup(ctx, "misspelled")
	assert.ErrorContains(t, err, `group "misspelled" does not exist`)
}
