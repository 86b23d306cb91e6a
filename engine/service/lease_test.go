package service_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

// Pending writes fail when the leader's lease expires, well before the write timeout, so that clients can move to a new leader.
func TestLeaseExpiryFailsPendingWrites(t *testing.T) {
	b := start(t, 3, func(c *service.Config) { c.Controller = "quorum" })
	b.runUntil("the brokers are unfenced", func() bool {
		return b.all[1].Image().Usable(1) && b.all[1].Image().Usable(2) && b.all[1].Image().Usable(3)
	})
	spec := controller.TopicSpec{Name: "flights", Partitions: 1, Replication: 3}
	_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) { b.all[1].CreateTopic(spec, done) })
	require.NoError(t, err)
	leader := b.all[1].Image().Topic("flights").Partitions[0].Leader
	b.runUntil("the leader is ready", func() bool { _, err := b.all[leader].PartitionState(flights); return err == nil })
	_, err = b.produce(leader, flights, "a")
	require.NoError(t, err)

	b.mute = true
	began := b.now
	_, err = b.produce(leader, flights, "b")
	require.ErrorIs(t, err, replica.ErrLeadershipLost)
	const session = 2 * 200 * time.Millisecond
	assert.LessOrEqual(t, b.now.Sub(began), session+session/10, "the lease and its grace period last about one session timeout")
	_, err = b.produce(leader, flights, "c")
	assert.Equal(t, failure.Unavailable, requireFailure(t, err).Code, "new writes are rejected")
	_, err = b.all[leader].PartitionState(flights)
	assert.Equal(t, failure.Unavailable, requireFailure(t, err).Code, "the broker no longer claims leadership")
	beyond := b.fetch(leader, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, Offset: 9, MaxBytes: 100}}})
	assert.Equal(t, failure.Unavailable, requireFailure(t, beyond[0].Err).Code, "out of range would reset a consumer that has read from the next leader")

	b.mute = false
	b.runUntil("a leader is elected", func() bool {
		for _, s := range b.all {
			if _, err := s.PartitionState(flights); err == nil {
				return true
			}
		}
		return false
	})
}

// After a disk replacement, a broker reports Unavailable instead of UnknownTopic until it has caught up with the metadata log.
func TestUnknownTopicOnlyAfterMetadataCatchUp(t *testing.T) {
	opened := byte(0)
	b := start(t, 3, func(c *service.Config) {
		opened++ // vary the random seed, so that the replacement disk gets a new ID
		c.Controller, c.Random = "quorum", rand.NewChaCha8([32]byte{opened})
	})
	b.runUntil("the brokers are unfenced", func() bool {
		return b.all[1].Image().Usable(1) && b.all[1].Image().Usable(2) && b.all[1].Image().Usable(3)
	})
	b.createTopic("flights", 1, 3)
	require.NoError(t, b.close(3))
	b.disks[3] = vfs.NewMem()
	b.open(3)
	look := func(name string) failure.Code {
		_, err := b.all[3].PartitionState(service.Partition{Topic: name})
		if err == nil {
			return ""
		}
		return requireFailure(t, err).Code
	}
	assert.Equal(t, failure.Unavailable, look("flights"))
	assert.False(t, b.all[3].CaughtUp())
	b.runUntil("the broker has caught up", func() bool {
		require.NotEqual(t, failure.UnknownTopic, look("flights"))
		return b.all[3].CaughtUp()
	})
	assert.NotNil(t, b.all[3].Image().Topic("flights"))
	assert.Equal(t, failure.UnknownTopic, look("trains"))
}

// A leader with a full disk cannot store metadata updates, so it does not learn that it has been replaced. It must not
// report its stale log end offset to clients, even though its leadership lease is still valid.
func TestLeaderWithFullDiskReportsNoStaleEndOffset(t *testing.T) {
	for partition := range 3 { // each partition has a different leader, so one iteration covers a leader that is also the active controller
		b := start(t, 3, func(c *service.Config) { c.Controller = "quorum" })
		b.runUntil("the brokers are unfenced", func() bool {
			return b.all[1].Image().Usable(1) && b.all[1].Image().Usable(2) && b.all[1].Image().Usable(3)
		})
		b.createTopic("flights", 3, 3)
		p := service.Partition{Topic: "flights", ID: partition}
		old := b.leader(1, p)
		b.runUntil("the leader is ready", func() bool { _, err := b.all[old].PartitionState(p); return err == nil })
		_, err := b.produce(old, p, "a")
		require.NoError(t, err)

		b.disks[old].Inject(diskFull(""))
		_, err = b.produce(old, p, "b")
		require.Error(t, err)
		var successor service.BrokerID
		b.runUntil("another broker leads", func() bool {
			if successor = b.leader(old%3+1, p); successor == old || successor == replica.None {
				return false
			}
			_, err := b.all[successor].PartitionState(p)
			return err == nil
		})
		_, err = b.produce(successor, p, "b")
		require.NoError(t, err)

		for _, where := range []service.Where{service.Latest, service.Safe, service.AtTime} {
			offset, err := await(b, "an offset", func(done func(int64, error)) {
				b.all[old].ListOffset(p, where, b.now.Add(time.Hour), func(offset int64, _ node.PartitionState, err error) { done(offset, err) })
			})
			assert.Error(t, err, "broker %d reports %s offset %d, but the log ends at 2", old, where, offset)
		}
		beyond := b.fetch(old, service.Fetch{Partitions: []service.FetchPartition{{Partition: p, Offset: 2, MaxBytes: 100}}})
		assert.Contains(t, []failure.Code{failure.Unavailable, failure.NotLeader}, requireFailure(t, beyond[0].Err).Code)
		b.disks[old].Inject(nil)
	}
}

// An eligible replica can take over too, although the failed leader was alone in its ISR.
func TestLeaderWithFullDiskAndAnEligibleReplicaReportsNoStaleEndOffset(t *testing.T) {
	replicating := true
	b := start(t, 3, func(c *service.Config) {
		send := c.Send
		c.Controller = "quorum"
		c.Send = func(to service.BrokerID, m service.PeerMessage) error {
			if _, ok := m.(service.ReplicaMessage); ok && !replicating {
				return nil
			}
			return send(to, m)
		}
	})
	b.runUntil("the brokers are unfenced", func() bool {
		return b.all[1].Image().Usable(1) && b.all[1].Image().Usable(2) && b.all[1].Image().Usable(3)
	})
	b.createTopic("flights", 1, 3)
	old := b.awaitLeader(flights, 1, 2, 3)
	b.write(old, flights, "a")

	replicating = false
	b.awaitLeader(flights, old)
	b.disks[old].Inject(diskFull(""))
	defer b.disks[old].Inject(nil)
	q := service.Produce{Topic: flights.Topic, Batch: b.batch("b"), Acks: new(replica.OnLeader)}
	_, err := await(b, "a produce", func(done func(service.Produced, error)) { b.all[old].Produce(q, done) })
	require.Error(t, err)

	other := old%3 + 1
	b.runUntil("another broker leads", func() bool {
		return b.leader(other, flights) != old && b.leader(other, flights) != replica.None
	})
	replicating = true
	b.write(b.leader(other, flights), flights, "b")

	offset, err := await(b, "an offset", func(done func(int64, error)) {
		b.all[old].ListOffset(flights, service.Latest, time.Time{}, func(offset int64, _ node.PartitionState, err error) {
			done(offset, err)
		})
	})
	assert.Error(t, err, "the old leader reports offset %d, but the log ends at 2", offset)
	beyond := b.fetch(old, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, Offset: 2, MaxBytes: 100}}})
	assert.Contains(t, []failure.Code{failure.Unavailable, failure.NotLeader}, requireFailure(t, beyond[0].Err).Code)
}
