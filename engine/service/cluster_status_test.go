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

func (b *brokers) leaderless() []service.Partition {
	status, _ := await(b, "a status", func(done func(service.ClusterStatus, error)) {
		b.all[1].Cluster(func(status service.ClusterStatus) { done(status, nil) })
	})
	return status.Leaderless
}
