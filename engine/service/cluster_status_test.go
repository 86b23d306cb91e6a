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

func (b *brokers) clusterStatus() service.ClusterStatus {
	status, _ := await(b, "a status", func(done func(service.ClusterStatus, error)) {
		b.all[1].Cluster(func(status service.ClusterStatus) { done(status, nil) })
	})
	return status
}
