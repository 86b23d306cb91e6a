package kafkaclient_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/failure"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// A member that leads the group assigns the topics that exist when another member also subscribes to one that does not,
// and assigns that one once it is created.
func TestAnotherMemberSubscribesToAMissingTopic(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it waits for several heartbeats")
	for assignor, balancer := range map[string]kgo.GroupBalancer{
		"roundrobin": kgo.RoundRobinBalancer(), "range": kgo.RangeBalancer(), "cooperative-sticky": kgo.CooperativeStickyBalancer(),
	} {
		t.Run(assignor, func(t *testing.T) {
			t.Parallel()
			c := kafkatest.Start(t, kafkatest.Options{NoAutoCreate: true, Topics: map[string]int{"t": 2}})
			k := dial(t, c.Addrs()...)
			leader, err := k.JoinGroup(t.Context(), "g", stream.MemberOptions{Topics: []string{"t"}, Assignor: assignor, SessionTimeout: 6 * time.Second})
			require.NoError(t, err)
			assigned := make(chan map[string][]int32, 100)
			other, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t", "later"), kgo.Balancers(balancer),
				kgo.HeartbeatInterval(100*time.Millisecond),
				kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, ps map[string][]int32) { assigned <- ps }))
			require.NoError(t, err)
			defer other.Close()
			await := func(topic string) {
				for timeout := time.After(time.Minute); ; {
					select {
					case ps := <-assigned:
						if len(ps[topic]) > 0 {
							return
						}
					case <-timeout:
						t.Fatalf("the other member got no partition of %q", topic)
					}
				}
			}
			await("t")
			c.CreateTopic("later", 1, nil)
			await("later")
			require.NoError(t, leader.Close())
		})
	}
}

// A member whose topic was deleted still takes part in rebalances.
func TestRejoinAfterATopicWasDeleted(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{NoAutoCreate: true, Topics: map[string]int{"t": 1, "gone": 1}})
	k := dial(t, c.Addrs()...)
	q := stream.Join{Topics: []string{"gone", "t"}, SessionTimeout: time.Minute}
	join := func() []stream.Partition {
		joined, err := k.Transport().Join(t.Context(), "g", q)
		require.NoError(t, err)
		q.Member = joined.Member
		assigned, err := k.Transport().Sync(t.Context(), "g", stream.Membership{Member: joined.Member, Generation: joined.Generation})
		require.NoError(t, err)
		return assigned
	}
	require.Len(t, join(), 2)
	require.NoError(t, k.DeleteTopic(t.Context(), "gone"))
	assert.Equal(t, []stream.Partition{{Topic: "t"}}, join())
}

// A commit needs only the coordinator, and describing the group does not wait for a partition's leader either.
func TestCommitWithALeaderlessPartition(t *testing.T) {
	t.Parallel()
	c, ctx := kafkatest.Start(t, kafkatest.Options{Brokers: 3}), t.Context()
	k := dial(t, c.Addrs()...)
	h, err := k.Create(ctx, stream.Topic{Name: "t", Partitions: 3, Replication: 1})
	require.NoError(t, err)
	offsets := map[stream.Partition]int64{}
	for id := range 3 {
		_, err := h.AppendTo(ctx, id, record.Record{}, record.Record{})
		require.NoError(t, err)
		offsets[stream.Partition{Topic: "t", ID: id}] = 1
	}
	require.NoError(t, k.SetOffsets(ctx, "other", offsets)) // creates the offsets topic while all brokers are up
	c.Stop(c.Leader("t", 2))

	fresh := dial(t, c.Addrs()...) // has no cached leaders
	require.NoError(t, fresh.Transport().Commit(ctx, "g", stream.Membership{Generation: -1}, stream.Positions{Offsets: offsets}))
	require.NoError(t, k.SetOffsets(ctx, "standalone", offsets))
	for _, name := range []string{"g", "standalone"} {
		g, err := k.DescribeGroup(ctx, name)
		require.NoError(t, err)
		assert.Equal(t, []stream.GroupOffset{
			{Partition: stream.Partition{Topic: "t", ID: 0}, Offset: 1, HighWatermark: 2, Lag: 1},
			{Partition: stream.Partition{Topic: "t", ID: 1}, Offset: 1, HighWatermark: 2, Lag: 1},
			{Partition: stream.Partition{Topic: "t", ID: 2}, Offset: 1, HighWatermark: -1, Lag: -1},
		}, g.Offsets)
	}
	var e *failure.Error
	require.ErrorAs(t, k.Transport().Commit(ctx, "g", stream.Membership{Generation: -1}, stream.Positions{
		Offsets: map[stream.Partition]int64{{Topic: "t", ID: 3}: 0},
	}), &e)
	assert.Equal(t, failure.UnknownPartition, e.Code)
}

func TestClosedStaticMemberReleasesItsClient(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 1}})
	k := dial(t, c.Addrs()...)
	opt := stream.MemberOptions{Topics: []string{"t"}, Instance: "a", SessionTimeout: time.Minute}
	m, err := k.JoinGroup(t.Context(), "g", opt)
	require.NoError(t, err)

	require.NoError(t, m.Close())
	assert.Zero(t, k.MemberClients())
	assert.Len(t, c.Members("g"), 1)
}
