package service_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/service"
)

func TestFailedCreationLeavesNoUnusableReplica(t *testing.T) {
	for _, kind := range []string{"manual", "quorum"} {
		t.Run(kind, func(t *testing.T) {
			b := startWithFailover(t, func(c *service.Config) { c.Controller = kind })
			b.advance(3 * time.Second)

			b.disks[2].Before = diskFull(flightsDir)
			_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
				b.all[1].CreateTopic(controller.TopicSpec{Name: "flights", Partitions: 1, Replication: 3}, done)
			})
			require.Error(t, err)
			b.disks[2].Before = nil
			b.advance(time.Minute)
			assert.Empty(t, b.all[2].Unusable())

			b.createTopic("flights", 1, 3)
			b.write(b.leader(1, flights), flights, "a")
			assert.Empty(t, b.all[2].Unusable())
		})
	}
}
