package controller_test

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// firstAlivePair is a test cluster of two brokers that run FirstAlive on a virtual clock.
type firstAlivePair struct {
	t       *testing.T
	now     time.Time
	running map[replica.BrokerID]*controller.FirstAlive
}

func startFirstAlivePair(t *testing.T) *firstAlivePair {
	p := &firstAlivePair{t: t, now: time.Unix(1e9, 0), running: map[replica.BrokerID]*controller.FirstAlive{}}
	p.start(1, new(metadata.Image))
	p.start(2, new(metadata.Image))
	p.exchangeHeartbeats()
	return p
}

func (p *firstAlivePair) start(id replica.BrokerID, stored *metadata.Image) {
	m, err := controller.NewFirstAlive(controller.FirstAliveConfig{
		ID: id, Brokers: []replica.BrokerID{1, 2}, HealthEvery: 100 * time.Millisecond, RequestTimeout: time.Second,
		LogPosition: func(p controller.Partition) (controller.LogPosition, bool) {
			return controller.LogPosition{Partition: p, LastEpoch: -1}, true
		},
	}, stored)
	require.NoError(p.t, err)
	p.running[id] = m
	p.perform(id, m.Start(p.now))
}

func (p *firstAlivePair) perform(id replica.BrokerID, effects []controller.Effect) {
	for _, e := range effects {
		switch e := e.(type) {
		case controller.Send:
			if to := p.running[e.To]; to != nil {
				p.perform(e.To, to.Step(p.now, id, e.Message))
			}
		case controller.MakeReplicas:
			p.perform(id, p.running[id].ReplicasMade(p.now, e.ID, nil))
		case controller.Persist:
			p.perform(id, p.running[id].Persisted(p.now, nil))
		case controller.Done:
			require.NoError(p.t, e.Err)
		}
	}
}

func (p *firstAlivePair) exchangeHeartbeats() {
	for range 5 {
		p.now = p.now.Add(100 * time.Millisecond)
		for _, id := range []replica.BrokerID{1, 2} {
			if m := p.running[id]; m != nil {
				p.perform(id, m.Tick(p.now))
			}
		}
	}
}

func (p *firstAlivePair) createTopic(name string) {
	id, err := topic.NewID(rand.Reader)
	require.NoError(p.t, err)
	s := controller.TopicSpec{Name: name, ID: id, Partitions: 1, Replication: 2, Partitioner: topic.Murmur2.Name()}
	p.perform(1, p.running[1].CreateTopic(p.now, 1, s))
}

func (p *firstAlivePair) deleteTopic(name string) {
	p.perform(1, p.running[1].ChangeTopic(p.now, 1, controller.TopicChange{Name: name, Delete: true}))
}

// After a broker restarts with its clock set back an hour, peers still accept its state immediately.
func TestRestartWithClockSetBack(t *testing.T) {
	p := startFirstAlivePair(t)
	p.now = p.now.Add(-time.Hour)
	p.start(1, new(metadata.Image))
	p.createTopic("flights")
	// Broker 1 has restarted with the wrong time. Return the shared test clock to the correct time.
	p.now = p.now.Add(time.Hour)
	p.exchangeHeartbeats()
	assert.NotNil(t, p.running[2].Image().Topic("flights"))
}

func TestReturningBrokerDoesNotResurrectDeletedTopic(t *testing.T) {
	p := startFirstAlivePair(t)
	p.createTopic("flights")
	p.exchangeHeartbeats()
	stored := p.running[2].Image()
	require.NotNil(t, stored.Topic("flights"))
	delete(p.running, 2)
	p.exchangeHeartbeats()

	p.deleteTopic("flights")
	// Delete enough topics to exceed 512 tombstones, the limit in other controllers. FirstAlive must still
	// remember that "flights" was deleted.
	for i := range 520 {
		p.createTopic(fmt.Sprint("churn-", i))
		p.deleteTopic(fmt.Sprint("churn-", i))
	}
	p.start(2, stored)
	p.exchangeHeartbeats()
	assert.Empty(t, p.running[1].Image().Topics())
	assert.Empty(t, p.running[2].Image().Topics())
}

// A peer with another type of controller acknowledges heartbeats, but never the State in them.
func TestIgnoredStateIsResentOncePerHeartbeatInterval(t *testing.T) {
	p := startFirstAlivePair(t)
	m := p.running[1]
	m.Unreachable(p.now, 2, "it restarted with another controller")
	for range 3 {
		p.now = p.now.Add(100 * time.Millisecond)
		effects := m.Tick(p.now)
		require.Len(t, effects, 1)
		heartbeat := effects[0].(controller.Send).Message.(controller.Heartbeat)
		assert.NotNil(t, heartbeat.State)
		assert.Empty(t, m.Step(p.now, 2, controller.HeartbeatAck{Seq: heartbeat.Seq}))
	}
}

// Changes that two disconnected brokers make have the same version. Both brokers keep the same one.
func TestConflictingSettingsConverge(t *testing.T) {
	p := startFirstAlivePair(t)
	p.createTopic("flights")
	p.exchangeHeartbeats()

	both := p.running
	for id, value := range map[replica.BrokerID]string{1: "1000", 2: "2000"} {
		p.running = map[replica.BrokerID]*controller.FirstAlive{id: both[id]}
		change := controller.TopicChange{Name: "flights", Settings: map[string]*string{"retention.ms": &value}}
		p.perform(id, both[id].ChangeTopic(p.now, 2, change))
	}
	p.running = both
	p.exchangeHeartbeats()
	assert.Equal(t, both[1].Image().Topic("flights").Settings, both[2].Image().Topic("flights").Settings)
}

func TestRestartedBrokerEditsNoListBeforeHearingFromPeers(t *testing.T) {
	p := startFirstAlivePair(t)
	p.createTopic("flights")
	p.exchangeHeartbeats()
	peer := p.running[2]
	delete(p.running, 2)
	p.start(1, p.running[1].Image())

	edit := controller.TopicChange{Name: "flights", Edits: controller.ListEdits{"cleanup.policy": {Elements: "compact"}}}
	effects := p.running[1].ChangeTopic(p.now, 2, edit)
	require.Len(t, effects, 1)
	assert.ErrorContains(t, effects[0].(controller.Done).Err, "try again")

	p.running[2] = peer
	p.exchangeHeartbeats()
	p.perform(1, p.running[1].ChangeTopic(p.now, 3, edit))
	assert.Equal(t, "compact", p.running[1].Image().Topic("flights").Settings["cleanup.policy"])
}
