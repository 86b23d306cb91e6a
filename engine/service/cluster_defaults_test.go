package service_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// A new cluster stores its initial settings before the first topic, and does not overwrite later changes by an operator.
func TestSettingsOfANewCluster(t *testing.T) {
	week := topic.Settings{"log.retention.ms": "604800000", metadata.OffsetsRetention: "10080"}
	b := start(t, 3, func(c *service.Config) { c.NewCluster, c.Replication = week, 1 })
	b.createTopic("flights", 1, 0)
	assert.Equal(t, week, b.all[1].Image().BrokerSettings(replica.None))
	assert.Len(t, b.all[1].Image().Topic("flights").Partitions[0].Replicas, 1)
	b.awaitCoordinator()
	assert.Len(t, b.all[1].Image().Topic(coordinator.GroupsTopic).Partitions[0].Replicas, 3)

	require.NoError(t, b.awaitErr("a setting", func(done func(error)) {
		b.all[1].ChangeBroker(controller.BrokerSettingsChange{Settings: map[string]*string{"log.retention.ms": nil}}, done)
	}))
	require.NoError(t, b.close(1))
	b.open(1)
	b.createTopic("trains", 1, 0)
	assert.Equal(t, topic.Settings{metadata.OffsetsRetention: "10080"}, b.all[1].Image().BrokerSettings(replica.None))
}

// A cluster that has ever had a topic ignores the initial settings in Config.NewCluster, because applying a new
// retention default could delete its records.
func TestSettingsOfAnOldCluster(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		b := start(t, 1, nil)
		b.createTopic("flights", 1, 1)
		if deleted {
			b.deleteTopic("flights")
		}
		require.NoError(t, b.close(1))
		b.edit = func(c *service.Config) { c.NewCluster = topic.Settings{"log.retention.ms": "1000"} }
		b.open(1)
		b.createTopic("trains", 1, 1)
		assert.Empty(t, b.all[1].Image().BrokerSettings(replica.None))
	}
}

// Cluster-wide settings need a controller to store them. Open rejects them in the mode where each broker elects
// leaders on its own (Controller: "first-alive").
func TestSettingsOfANewClusterNeedAController(t *testing.T) {
	_, err := service.Open(service.Config{ID: 1, Data: t.TempDir(), Controller: "first-alive", NewCluster: topic.Settings{"log.retention.ms": "1000"}})
	assert.ErrorContains(t, err, "choose another controller")
}

// A broker that is still waiting for a quorum to store its initial settings can be closed.
func TestCloseWhileWaitingForQuorum(t *testing.T) {
	b, err := service.Open(service.Config{
		ID: 2, Brokers: []service.BrokerID{1, 2, 3}, Data: t.TempDir(), Controller: "manual", NewCluster: topic.Settings{"log.retention.ms": "1000"},
	})
	require.NoError(t, err)
	b.Start()
	closed := make(chan error, 1)
	go func() { closed <- b.Close() }()
	select {
	case err := <-closed:
		assert.NoError(t, err)
	case <-time.After(20 * time.Second):
		t.Fatal("Close did not return")
	}
}
