package kafkatest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"logbook/engine/kafkatest"
)

func startTwoTopics(t *testing.T) *kafkatest.Cluster {
	t.Parallel()
	return kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"a": 1, "b": 1}})
}

func maxVersion(key kmsg.Key, version int16) kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(key.Int16(), version)
	return kgo.MaxVersions(versions)
}

func TestSkipCountsOnlyMatchingRequests(t *testing.T) {
	c := startTwoTopics(t)
	p := client(t, c, kgo.DisableIdempotentWrite())
	c.FailRequests(kafkatest.Requests{Type: "Produce", Topic: "b", Skip: 1, Count: 2}, "INVALID_RECORD")
	c.DuplicateRequests(kafkatest.Requests{Type: "Produce", Topic: "b", Skip: 3})
	for i := range 5 {
		for _, topic := range []string{"a", "b"} {
			p.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: fmt.Append(nil, i)})
		}
	}
	assert.Equal(t, []string{"0", "1", "2", "3", "4"}, c.Values("a"))
	assert.Equal(t, []string{"0", "3", "3", "4"}, c.Values("b"))
	assert.Zero(t, c.PendingFaults())
}

func TestProduceToSeveralTopicsFailsOnlyTheSelected(t *testing.T) {
	t.Parallel()
	for _, version := range []int16{3, 12} {
		c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"a": 1, "b": 1, "c": 1}})
		p := client(t, c, maxVersion(kmsg.Produce, version), kgo.ManualFlushing())
		send := func(value string) map[string]error {
			results := make(chan kgo.ProduceResult, 3)
			for _, topic := range []string{"a", "b", "c"} {
				p.Produce(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}, func(r *kgo.Record, err error) {
					results <- kgo.ProduceResult{Record: r, Err: err}
				})
			}
			require.NoError(t, p.Flush(t.Context()))
			errs := map[string]error{}
			for range 3 {
				r := <-results
				errs[r.Record.Topic] = r.Err
			}
			return errs
		}
		send("first") // with the metadata loaded, the next records share a request
		c.FailRequests(kafkatest.Requests{Type: "Produce", Topic: "a"}, "INVALID_RECORD")
		c.FailRequests(kafkatest.Requests{Type: "Produce", Topic: "c"}, "TOPIC_AUTHORIZATION_FAILED")
		errs := send("second")
		assert.ErrorIs(t, errs["a"], kerr.InvalidRecord)
		assert.NoError(t, errs["b"])
		assert.ErrorIs(t, errs["c"], kerr.TopicAuthorizationFailed)
		assert.Equal(t, [][]string{{"first"}, {"first", "second"}, {"first"}}, [][]string{c.Values("a"), c.Values("b"), c.Values("c")})
	}
}

func TestUnacknowledgedProduceFailsOnlyTheSelected(t *testing.T) {
	c := startTwoTopics(t)
	p := client(t, c, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()), kgo.ManualFlushing())
	send := func(value string, want int) {
		for _, topic := range []string{"a", "b"} {
			p.Produce(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}, nil)
		}
		require.NoError(t, p.Flush(t.Context()))
		require.Eventually(t, func() bool { return len(c.Values("b")) == want }, 30*time.Second, time.Millisecond)
	}
	send("first", 1)
	require.Eventually(t, func() bool { return len(c.Values("a")) == 1 }, 30*time.Second, time.Millisecond)
	c.FailRequests(kafkatest.Requests{Type: "Produce", Topic: "a"}, "INVALID_RECORD")
	send("second", 2)
	assert.Equal(t, []string{"first"}, c.Values("a"))
}

func TestFetchErrorReachesAnIdleConsumer(t *testing.T) {
	for _, version := range []int16{6, 7, 12, 16} { // without sessions, with topic names, and with topic IDs
		for _, topic := range []string{"", "b"} {
			t.Run(fmt.Sprint("v", version, topic), func(t *testing.T) {
				c := startTwoTopics(t)
				k, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.ConsumeTopics("a", "b"), maxVersion(kmsg.Fetch, version),
					kgo.FetchMaxWait(10*time.Millisecond), kgo.MetadataMinAge(20*time.Millisecond))
				require.NoError(t, err)
				defer k.Close()
				produceAndRead := func() {
					c.Produce("a", "x")
					c.Produce("b", "y")
					assert.ElementsMatch(t, []string{"x", "y"}, readAll(t, k, 2)[0])
				}
				produceAndRead()
				c.FailRequests(kafkatest.Requests{Type: "Fetch", Topic: topic, Skip: 3}, "TOPIC_AUTHORIZATION_FAILED")
				ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
				defer cancel()
				var failed []string
				for _, e := range k.PollFetches(ctx).Errors() {
					require.ErrorIs(t, e.Err, kerr.TopicAuthorizationFailed)
					failed = append(failed, e.Topic)
				}
				assert.ElementsMatch(t, map[string][]string{"": {"a", "b"}, "b": {"b"}}[topic], failed)
				assert.Zero(t, c.PendingFaults())
				produceAndRead()
			})
		}
	}
}

func TestCommitFailsOnlyForTheSelectedGroupAndTopic(t *testing.T) {
	c := startTwoTopics(t)
	admin := kadm.NewClient(client(t, c))
	var offsets kadm.Offsets
	offsets.AddOffset("a", 0, 0, -1)
	offsets.AddOffset("b", 0, 0, -1)
	c.FailRequests(kafkatest.Requests{Type: "OffsetCommit", Group: "h", Topic: "b"}, "OFFSET_METADATA_TOO_LARGE")
	require.NoError(t, admin.CommitAllOffsets(t.Context(), "g", offsets))
	require.ErrorIs(t, admin.CommitAllOffsets(t.Context(), "h", offsets), kerr.OffsetMetadataTooLarge)
	stored, err := admin.FetchOffsets(t.Context(), "h")
	require.NoError(t, err)
	assert.Equal(t, []string{"a"}, stored.Partitions().Topics())

	for _, version := range []int16{7, 9} { // one group, and a batch of groups
		admin := kadm.NewClient(client(t, c, maxVersion(kmsg.OffsetFetch, version)))
		c.FailRequests(kafkatest.Requests{Type: "OffsetFetch", Group: "h"}, "GROUP_AUTHORIZATION_FAILED")
		k := client(t, c, maxVersion(kmsg.OffsetFetch, version))
		codes := map[string]int16{}
		for _, shard := range k.RequestSharded(t.Context(), &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g"}, {Group: "h"}}}) {
			require.NoError(t, shard.Err)
			for _, g := range shard.Resp.(*kmsg.OffsetFetchResponse).Groups {
				codes[g.Group] = g.ErrorCode
			}
		}
		assert.Equal(t, map[string]int16{"g": 0, "h": kerr.GroupAuthorizationFailed.Code}, codes)

		c.FailRequests(kafkatest.Requests{Type: "OffsetFetch", Group: "g", Topic: "a"}, "OFFSET_METADATA_TOO_LARGE")
		stored, err = admin.FetchOffsets(t.Context(), "g")
		require.NoError(t, err)
		assert.ErrorIs(t, stored["a"][0].Err, kerr.OffsetMetadataTooLarge)
		assert.NoError(t, stored["b"][0].Err)
	}
}

func TestFindCoordinatorFailsOnlyForTheSelectedGroup(t *testing.T) {
	c := startTwoTopics(t)
	broker := client(t, c).SeedBrokers()[0]
	c.FailRequests(kafkatest.Requests{Type: "FindCoordinator", Group: "h"}, "GROUP_AUTHORIZATION_FAILED")
	for _, coordinatorType := range []int8{1, 0} { // a transactional ID is not a group
		r, err := (&kmsg.FindCoordinatorRequest{CoordinatorType: coordinatorType, CoordinatorKeys: []string{"g", "h"}}).RequestWith(t.Context(), broker)
		require.NoError(t, err)
		require.Len(t, r.Coordinators, 2)
		for _, found := range r.Coordinators {
			assert.Equal(t, found.Key == "h" && coordinatorType == 0, found.ErrorCode == kerr.GroupAuthorizationFailed.Code)
		}
	}
}

func TestMetadataFailsOnlyForTheSelectedTopic(t *testing.T) {
	c := startTwoTopics(t)
	a, b := kmsg.MetadataRequestTopic{Topic: new("a")}, kmsg.MetadataRequestTopic{Topic: new("b")}
	c.FailRequests(kafkatest.Requests{Type: "Metadata", Topic: "b", Count: -1}, "LEADER_NOT_AVAILABLE")
	for _, version := range []int16{0, 1, 12} {
		broker := client(t, c, maxVersion(kmsg.Metadata, version)).SeedBrokers()[0]
		for _, topics := range [][]kmsg.MetadataRequestTopic{nil, {a, b}, {b}} {
			r, err := (&kmsg.MetadataRequest{Topics: topics}).RequestWith(t.Context(), broker)
			require.NoError(t, err)
			assert.Len(t, r.Brokers, 1)
			var failed []string
			for _, topic := range r.Topics {
				if topic.ErrorCode != 0 {
					failed = append(failed, *topic.Topic)
				}
			}
			assert.Equal(t, []string{"b"}, failed)
		}
	}
}

func TestSelectorsOfAdminRequests(t *testing.T) {
	c := startTwoTopics(t)
	admin := kadm.NewClient(client(t, c))
	for r, send := range map[kafkatest.Requests]func(name string){
		{Type: "DescribeConfigs", Topic: "b"}: func(name string) { _, _ = admin.DescribeTopicConfigs(t.Context(), name) },
		{Type: "DescribeGroups", Group: "b"}:  func(name string) { _, _ = admin.DescribeGroups(t.Context(), name) },
		{Type: "ListOffsets", Topic: "b"}:     func(name string) { _, _ = admin.ListEndOffsets(t.Context(), name) },
		{Type: "DeleteTopics", Topic: "new"}:  func(name string) { _, _ = admin.DeleteTopics(t.Context(), name) },
	} {
		c.DelayRequests(r, 0)
		send("other")
		assert.Equal(t, 1, c.PendingFaults(), r.Type)
		send(r.Topic + r.Group)
		assert.Zero(t, c.PendingFaults(), r.Type)
	}
}
