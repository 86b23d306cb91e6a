package kafka_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Permission to describe a group, a transaction or the cluster does not reveal the names of forbidden topics.
func TestDescriptionsHideForbiddenTopics(t *testing.T) {
	b, admin := startWithACLs(t, "alice")
	topics := []string{"orders", "payroll"}
	created, err := admin.CreateTopics(testContext(t), 1, 1, nil, topics...)
	require.NoError(t, err)
	require.NoError(t, created.Error())
	_, err = admin.CreateACLs(testContext(t), allow("alice", kadm.OpDescribe).Topics("orders").Groups("*").TransactionalIDs("*"))
	require.NoError(t, err)
	root, alice := b.clientFor("root"), b.clientFor("alice")

	// check sends a describe request as the super user and as alice, and asserts that only the super user sees the topic
	// "payroll". A topic that the user may see must appear in the response the given number of times.
	check := func(t *testing.T, describe kmsg.Request, mentions int) {
		responseFor := func(c *kgo.Client) string {
			send := c.Request
			// Send DescribeLogDirs directly to the broker to keep the order of topics in the response stable. franz-go's
			// Client.Request would shuffle them.
			if kmsg.Key(describe.Key()) == kmsg.DescribeLogDirs {
				send = c.SeedBrokers()[0].RetriableRequest
			}
			r, err := send(testContext(t), describe)
			require.NoError(t, err)
			text, err := json.Marshal(r)
			require.NoError(t, err)
			return string(text)
		}
		all, filtered := responseFor(root), responseFor(alice)
		require.Equal(t, mentions, strings.Count(all, `"payroll"`), all)
		assert.Equal(t, mentions, strings.Count(filtered, `"orders"`), filtered)
		assert.NotContains(t, filtered, "payroll")
		id, err := json.Marshal([16]byte(created["payroll"].ID))
		require.NoError(t, err)
		assert.NotContains(t, filtered, string(id))
		assert.Equal(t, all, responseFor(root), "filtering must not modify the coordinator's state")
	}

	t.Run("cluster", func(t *testing.T) {
		_, err := admin.CreateACLs(testContext(t), allow("alice", kadm.OpDescribe, kadm.OpDescribeConfigs).Clusters())
		require.NoError(t, err)
		check(t, kmsg.NewPtrDescribeLogDirsRequest(), 1)
		check(t, kmsg.NewPtrListConfigResourcesRequest(), 1)
	})
	t.Run("consumer group", func(t *testing.T) {
		join := &kmsg.ConsumerGroupHeartbeatRequest{
			Group: "c", MemberID: "m", RebalanceTimeoutMillis: 60_000, SubscribedTopicNames: topics, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}
		require.Eventually(t, func() bool {
			r, err := join.RequestWith(t.Context(), root)
			return err == nil && r.ErrorCode == 0
		}, 30*time.Second, 10*time.Millisecond)
		check(t, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"c"}}, 3) // each topic appears in the subscription, assignment and target assignment
	})
	t.Run("share group", func(t *testing.T) {
		join := &kmsg.ShareGroupHeartbeatRequest{GroupID: "s", MemberID: "m", SubscribedTopicNames: topics}
		require.Eventually(t, func() bool {
			r, err := join.RequestWith(t.Context(), root)
			return err == nil && r.ErrorCode == 0
		}, 30*time.Second, 10*time.Millisecond)
		check(t, &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"s"}}, 2) // each topic appears twice: in the subscription and in the assignment
	})
	t.Run("transaction", func(t *testing.T) {
		p := b.clientFor("root", kgo.TransactionalID("x"))
		require.NoError(t, p.BeginTransaction())
		require.NoError(t, p.ProduceSync(testContext(t), &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "payroll"}).FirstErr())
		check(t, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x"}}, 1)
	})
}
