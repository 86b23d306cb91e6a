package service_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/service"
)

func TestSingleBrokerListsAnUnusableLog(t *testing.T) {
	for _, controller := range []string{"manual", "quorum"} {
		for _, damage := range []string{"missing", "unopenable"} {
			t.Run(controller+"/"+damage, func(t *testing.T) {
				b := start(t, 1, func(c *service.Config) { c.Controller = controller })
				b.advance(3 * time.Second)
				b.createTopic("flights", 2, 1)
				b.write(1, flights, "a")
				assert.Empty(t, b.leaderless())

				require.NoError(t, b.close(1))
				damages[damage](&repairScenario{brokers: b}, 1)
				b.open(1)
				b.advance(3 * time.Second)
				assert.Equal(t, []service.Partition{flights}, b.leaderless())
			})
		}
	}
}

func TestStatusListsALeaderWithTheOnlyCopyCorrupt(t *testing.T) {
	for _, controller := range []string{"manual", "quorum"} {
		t.Run(controller, func(t *testing.T) {
			b := start(t, 3, func(c *service.Config) { c.Controller = controller })
			b.advance(3 * time.Second)
			b.createTopic("flights", 3, 1)

			var corrupt []service.Partition
			for id := range 3 { // one partition for each broker
				p := service.Partition{Topic: "flights", ID: id}
				leader := b.leader(1, p)
				b.write(leader, p, "a")
				assert.Equal(t, corrupt, b.clusterStatus().FailedLeaders)

				b.corrupt(leader, p)
				read := b.fetch(leader, service.Fetch{Partitions: []service.FetchPartition{{Partition: p, MaxBytes: 100}}})
				require.Error(t, read[0].Err)
				b.advance(3 * time.Second)
				corrupt = append(corrupt, p)
			}
			assert.Equal(t, corrupt, b.clusterStatus().FailedLeaders)
			assert.Empty(t, b.leaderless())
		})
	}
}

func (b *brokers) leaderless() []service.Partition { return b.clusterStatus().Leaderless }

func (b *brokers) clusterStatus() service.ClusterStatus { return b.clusterStatusOn(1) }

func (b *brokers) clusterStatusOn(id service.BrokerID) service.ClusterStatus {
	status, _ := await(b, "a status", func(done func(service.ClusterStatus, error)) {
		b.all[id].Cluster(func(status service.ClusterStatus) { done(status, nil) })
	})
	return status
}

func TestFencedFollowerCausesNoMetadataWrites(t *testing.T) {
	cutOff := false
	b := startSettled(t, 3, "quorum", func(c *service.Config) {
		send := c.Send
		c.Send = func(to service.BrokerID, m service.PeerMessage) error {
			if _, control := m.(service.ControllerMessage); control && cutOff && c.ID == 3 {
				return nil // broker 3 goes on replicating, but sends no heartbeats
			}
			return send(to, m)
		}
	})
	b.createTopic("flights", 6, 3)
	cutOff = true
	b.advance(5 * time.Second)
	require.False(t, b.all[1].Image().Usable(3))

	before := b.all[1].AppliedIndex()
	b.advance(10 * time.Second)
	assert.Equal(t, before, b.all[1].AppliedIndex())

	cutOff = false
	b.runUntil("broker 3 is unfenced", func() bool { return b.all[1].Image().Usable(3) })
	b.advance(500 * time.Millisecond)
	for p, a := range b.all[1].Image().Assignments() {
		assert.Len(t, a.ISR, 3, p)
	}
}
