package stage

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

// drillUnder returns a drill with the given controller, and its partition's leader and a follower.
// Under the manual controller, neither is the controller.
func drillUnder(t *testing.T, controller, kind string) (d *drill, leader, follower BrokerID) {
	d = &drill{Stage: Open(Options{Controller: controller}), t: t}
	d.Advance(2 * time.Second)
	if controller == "first-alive" { // it places replicas by itself
		d.opt.Settings = topicKinds[kind].With(map[string]*string{"segment.ms": new("10")})
		d.CreateTopic("orders", 1, 2)
	} else {
		d.create(kind, layouts["rf2"])
	}

	ids := d.assignment().Replicas
	d.fill(ids)
	leader = d.Leader(drillPartition)
	return d, leader, without(ids, leader)[0]
}

func (d *drill) removeLog(id BrokerID) {
	d.KillProcess(id)
	disk := d.broker(id).disk
	for _, name := range disk.Files(drillDir) {
		require.NoError(d.t, disk.Remove(name))
	}
	d.Start(id)
	d.Advance(3 * HealthEvery)
}

func TestRecoverKeepsCompactedReplica(t *testing.T) {
	for _, controller := range []string{"quorum", "manual", "first-alive"} {
		t.Run(controller, func(t *testing.T) {
			d, leader, follower := drillUnder(t, controller, "compact")
			before := d.segments(follower)
			require.NotEqual(t, d.segments(leader), before)

			assert.NoError(t, d.call(recoverOn(follower)))
			assert.Equal(t, before, d.segments(follower))
			if controller == "first-alive" {
				return
			}

			require.NoError(t, d.call(set("cleanup.policy", new("delete"))))
			d.Advance(time.Second)
			assert.ErrorIs(t, d.call(recoverOn(follower)), failure.Diverged)
			assert.Equal(t, before, d.segments(follower))
		})
	}
}

// A follower outside the ISR rejoins by itself after any pause, and may be elected at once.
func TestRecoverKeepsPausedFollower(t *testing.T) {
	for _, controller := range []string{"quorum", "manual"} {
		t.Run(controller, func(t *testing.T) {
			d := &drill{Stage: Open(Options{Controller: controller, MinInSync: 2}), t: t}
			d.Advance(2 * time.Second)
			ids := []BrokerID{1, 2, 3}
			d.create("compact", ids)
			d.fill(ids)
			require.NoError(t, d.call(set("cleanup.policy", new("delete"))))
			d.Advance(time.Second)

			const follower = BrokerID(3)
			before := d.segments(follower)
			d.KillProcess(follower)
			d.Advance(3 * time.Second)
			require.NotContains(t, d.assignment().ISR, follower)

			// The follower learns that it is outside the ISR. A failed comparison then pauses it.
			d.Start(follower)
			ready := d.Now() + 2*time.Second
			d.Until(func() bool {
				for _, m := range d.InFlight(follower, 1, "Fetch") {
					m.Drop()
				}
				return d.Now() > ready
			})
			require.ErrorIs(t, d.call(catchUpOn(follower)), failure.Diverged)
			require.NotContains(t, d.assignment().ISR, follower)

			assert.ErrorContains(t, d.call(recoverOn(follower)), "in the ISR and was not truncated")
			assert.Equal(t, before, d.segments(follower))
		})
	}
}

// An in-sync replica can be elected at any moment, so a repaired one first has to leave the ISR.
func TestRecoverFillsGapsUnderManualController(t *testing.T) {
	d, _, follower := drillUnder(t, "manual", "default")
	d.KillProcess(follower)
	d.damage(follower, "repaired")
	before := d.storedOn(follower)
	d.Start(follower)
	d.Until(func() bool { return !slices.Contains(d.ISR(drillPartition), follower) })
	require.Equal(t, before, d.storedOn(follower))

	require.NoError(t, d.call(recoverOn(follower)))
	assert.Equal(t, d.acked, d.storedOn(follower))
}

// The leader has purged a tombstone that the follower never fetched.
func TestRecoverDropsDeletedKeyUnderManualController(t *testing.T) {
	for _, log := range []string{"stale", "missing", "hidden by a failed write"} {
		t.Run(log, func(t *testing.T) {
			d, leader, follower := drillUnder(t, "manual", "compact")
			require.NoError(t, d.call(set("delete.retention.ms", new("10"))))

			switch log {
			case "stale":
				d.KillProcess(follower)
			case "missing":
				d.removeLog(follower)
			default:
				d.removeLog(follower)
				d.Until(d.Service(follower).CaughtUp)
				d.fillDiskDuringAppend(follower)
				require.ErrorContains(t, d.call(recoverOn(follower)), syscall.ENOSPC.Error())
				require.Contains(t, d.storedOn(follower), d.acked[0])
			}

			d.purgeKey(leader, "1")
			require.Equal(t, d.acked[1:], d.storedOn(leader))

			d.broker(follower).disk.Inject(nil)
			d.Start(follower)
			d.Advance(time.Minute)
			require.NoError(t, d.call(recoverOn(follower)))
			d.UntilInSync(drillPartition, 2)
			assert.Equal(t, d.acked[1:], d.storedOn(follower))
		})
	}
}

// fillDiskDuringAppend cuts the next append short, and fails all later writes.
func (d *drill) fillDiskDuringAppend(id BrokerID) {
	full := false
	d.broker(id).disk.Inject(func(op vfs.Op) error {
		switch {
		case op.Kind != vfs.OpWrite:
		case full:
			return syscall.ENOSPC
		case strings.HasPrefix(op.Name, drillDir) && strings.HasSuffix(op.Name, ".log"):
			full = true
			return &vfs.ShortWrite{N: op.Size - 1, Err: syscall.ENOSPC}
		}
		return nil
	})
}

// purgeKey deletes a key, and compacts the leader until the tombstone is gone.
func (d *drill) purgeKey(leader BrokerID, key string) {
	s := d.Service(leader)
	batch, err := s.NewBatch([]record.Record{{Key: []byte(key)}})
	require.NoError(d.t, err)
	require.NoError(d.t, d.call(func(_ *drill, done func(error)) {
		q := service.Produce{Topic: "orders", Acks: new(replica.OnLeader), Batch: batch}
		s.Produce(q, func(_ service.Produced, err error) { done(err) })
	}))

	for range 4 {
		d.Advance(15 * time.Second)
		require.NoError(d.t, s.Maintain())
	}
}

func TestRecoverCopiesMissingLog(t *testing.T) {
	for _, controller := range []string{"quorum", "manual", "first-alive"} {
		t.Run(controller, func(t *testing.T) {
			d, _, follower := drillUnder(t, controller, "default")
			d.removeLog(follower)
			d.Until(d.Service(follower).CaughtUp)

			finished := false
			d.Service(follower).Recover(drillPartition, func(err error) {
				assert.NoError(t, err)
				finished = true
			})
			d.Until(func() bool { return finished })
			assert.Equal(t, d.acked, d.storedOn(follower))
		})
	}
}

func TestRecoverCreatesNoElectableLogUnderManualController(t *testing.T) {
	t.Run("leader", func(t *testing.T) {
		d, leader, _ := drillUnder(t, "manual", "default")
		d.removeLog(leader)
		assert.ErrorIs(t, d.call(recoverOn(leader)), failure.NoEligible)
		assert.Empty(t, d.segments(leader))

		require.NoError(t, d.call(failover))
		d.Advance(time.Second)
		require.NoError(t, d.call(recoverOn(leader)))
		assert.Equal(t, d.acked, d.storedOn(leader))
	})

	t.Run("follower of a stopped leader", func(t *testing.T) {
		d, leader, follower := drillUnder(t, "manual", "default")
		d.KillProcess(leader)
		d.removeLog(follower)
		assert.ErrorContains(t, d.call(recoverOn(follower)), "broker 2, does not answer; start it")
		assert.ErrorIs(t, d.call(failover), failure.NoEligible)
	})
}
