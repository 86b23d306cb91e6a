package service_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

// restoreImageAfterPowerFailure takes an image of a running broker when the partition has 12 records.
// Every broker loses power when it has 16, and that broker gets its image back. No peer then
// remembers how far the broker had got.
func restoreImageAfterPowerFailure(
	t *testing.T, role string, idle time.Duration,
) (b *repairScenario, restored service.BrokerID) {
	b = startRepairScenario(t, 3, 2, nil)
	restored = b.assignment().Leader
	if role == "follower" {
		restored = b.successor(flights)
	}
	image := b.disks[restored].LosePower()
	b.writeUntil(16)
	b.advance(idle)

	disks := map[service.BrokerID]*vfs.Mem{}
	for _, id := range threeBrokers {
		disks[id] = b.disks[id].LosePower()
	}
	disks[restored] = image
	for _, id := range threeBrokers {
		b.kill(id)
	}
	b.disks = disks
	return b, restored
}

// With default settings, another replica has each acknowledged record, and any majority includes it.
func TestOldImageLosesNothingAfterClusterRestart(t *testing.T) {
	for _, role := range []string{"leader", "follower"} {
		for _, idle := range []time.Duration{0, 10 * time.Second} {
			for late := range service.BrokerID(4) { // 0 is none
				t.Run(fmt.Sprint(role, " ", idle, " ", late), func(t *testing.T) {
					t.Parallel()
					b, _ := restoreImageAfterPowerFailure(t, role, idle)
					for _, id := range threeBrokers {
						if id != late {
							b.open(id)
						}
					}
					b.advance(10 * time.Second)
					assert.Equal(t, b.written, b.stored(b.assignment().Leader))

					if late != 0 {
						b.open(late)
					}
					b.requireReplicasHold(b.written)
				})
			}
		}
	}
}

// The image leads if no other candidate is running. One that returns later keeps what the image lacks.
func TestFollowerKeepsWhatOldImageLacks(t *testing.T) {
	for _, idle := range []time.Duration{0, 10 * time.Second} {
		t.Run(idle.String(), func(t *testing.T) {
			t.Parallel()
			b := startFiveBrokers(t, func(c *service.Config) { c.MinInSync = 2 })
			b.writeUntil(4)
			b.advance(10 * time.Second)
			image := b.disks[3].LosePower()
			b.writeUntil(8)
			b.advance(idle)

			disks := map[service.BrokerID]*vfs.Mem{}
			for id := range service.BrokerID(5) {
				disks[id+1] = b.disks[id+1].LosePower()
			}
			disks[3] = image
			for id := range service.BrokerID(5) {
				b.kill(id + 1)
			}
			b.disks = disks

			for _, id := range threeBrokers {
				b.open(id)
			}
			b.advance(10 * time.Second)
			require.EqualValues(t, 3, b.assignment().Leader)
			b.open(4)
			b.advance(5 * time.Second)

			if idle > 0 {
				assert.ErrorContains(t, b.replicationProblem(4), "lacks the committed records")
				assert.Equal(t, b.written, b.stored(4))
				return
			}

			// No checkpoint of the high watermark covers the records, so they look unacknowledged.
			asides, err := commitlog.Asides(b.disks[4], partitionDir, record.V2)
			require.NoError(t, err)
			require.Len(t, asides, 1)
			assert.Equal(t, 4, asides[0].Records)
		})
	}
}
