package server_test

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/client"
	"logbook/engine/internal/broker/access"
	"logbook/engine/kafkatest"
	"logbook/engine/server"
	"logbook/engine/service"
	"logbook/engine/wire"
)

// enforceACLs turns ACLs on, but leaves resources without an ACL open to everyone.
func enforceACLs(c *server.Config) { c.SuperUsers, c.OpenWithoutRules = []string{"root"}, true }

func TestClusterStatusHidesForbiddenTopicNames(t *testing.T) {
	synctest.Test(t, testClusterStatusHidesForbiddenTopicNames)
}

func testClusterStatusHidesForbiddenTopicNames(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Configure: func(_ int, c *server.Config) { enforceACLs(c) }})
	ctx := t.Context()
	c, err := client.New(client.Options{Brokers: []string{cluster.Server(1).Address()}, Dial: cluster.Dial})
	require.NoError(t, err)
	defer c.Close()
	k, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()[0]), kgo.Dialer(cluster.Dial))
	require.NoError(t, err)
	defer k.Close()
	eventually := func(check func(*assert.CollectT)) {
		t.Helper()
		require.EventuallyWithT(t, check, time.Minute, 20*time.Millisecond)
	}
	topics := []string{"orders", "payroll"}
	for _, name := range topics {
		eventually(func(t *assert.CollectT) {
			_, createErr := c.CreateTopic(ctx, wire.CreateTopic{Name: name, Partitions: 1, Replication: 3, Settings: map[string]string{"min.insync.replicas": "3"}})
			require.NotNil(t, cluster.Server(1).Service().Image().Topic(name), createErr)
		})
	}
	cluster.Crash(3)
	// Reassign each topic to the crashed broker 3, so that the reassignments stay in progress for the rest of the test.
	for _, name := range topics {
		eventually(func(t *assert.CollectT) {
			require.NotContains(t, cluster.Server(1).Service().Image().Topic(name).Partitions[0].ISR, service.BrokerID(3))
			require.NoError(t, c.Reassign(ctx, name, 0, 3))
		})
	}
	deny := wire.Rule{User: access.Anonymous, Operation: "all", Kind: "topic", Name: "payroll", Deny: true}
	eventually(func(t *assert.CollectT) {
		require.NoError(t, c.ChangeRules(ctx, wire.ChangeRules{Add: []wire.Rule{deny}}))
	})

	eventually(func(t *assert.CollectT) {
		status, err := c.Cluster(ctx)
		require.NoError(t, err)
		storage, err := c.Storage(ctx, 1)
		require.NoError(t, err)
		moves, err := k.SeedBrokers()[0].Request(ctx, kmsg.NewPtrListPartitionReassignmentsRequest())
		require.NoError(t, err)
		for _, response := range []any{status, storage, moves} {
			text, err := json.Marshal(response)
			require.NoError(t, err)
			assert.Contains(t, string(text), "orders")
			assert.NotContains(t, string(text), "payroll")
		}
		assert.Contains(t, status.UnderReplicated, wire.TopicPartition{Topic: "(hidden)"}, "the unhealthy partition is still reported")
		assert.Len(t, status.Moving, 2)
	})
}
