package service_test

import (
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

// setBack simulates a wall clock adjustment: it moves t's wall time back but keeps its monotonic reading. It does so
// by editing time.Time's private wall field, in which the seconds start at bit 30.
func setBack(t time.Time, by time.Duration) time.Time {
	(*struct{ wall, ext uint64 })(unsafe.Pointer(&t)).wall -= uint64(by/time.Second) << 30
	return t
}

// Setting the wall clock back by an hour must not delay heartbeats, replication or the reopening of a failed log.
func TestWallClockSetBack(t *testing.T) {
	began, back := time.Now(), time.Duration(0)
	b := &brokers{t: t, now: began, all: map[service.BrokerID]*service.Service{}, disks: map[service.BrokerID]*vfs.Mem{}, down: map[service.BrokerID]bool{}}
	b.edit = func(c *service.Config) {
		id := c.ID
		c.Controller = "quorum"
		c.Log.Now = func() time.Time {
			now := began.Add(b.now.Sub(began))
			if id == 1 {
				now = setBack(now, back)
			}
			return now
		}
	}
	for id := range service.BrokerID(3) {
		b.disks[id+1] = vfs.NewMem()
	}
	for id := range service.BrokerID(3) {
		b.open(id + 1)
	}
	t.Cleanup(func() {
		for id := range b.all {
			require.NoError(t, b.close(id))
		}
	})
	counts := func() bool {
		i := b.all[2].Image()
		return i.Usable(1) && i.Usable(2) && i.Usable(3)
	}
	b.runUntil("the brokers are unfenced", counts)
	spec := controller.TopicSpec{Name: "flights", Partitions: 1, Replication: 3}
	_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) { b.all[1].CreateTopic(spec, done) })
	require.NoError(t, err)
	b.awaitLeader(flights, 1, 2, 3)

	b.disks[1].Before = diskFull(flightsDir)
	b.runUntil("a leader accepts the record", func() bool {
		leader := b.leader(2, flights)
		if leader == replica.None {
			return false
		}
		_, err := b.produce(leader, flights, "a")
		return err == nil
	})
	b.runUntil("its disk has failed", func() bool { return len(b.all[1].Unusable()) > 0 })
	back = time.Hour
	require.Less(t, b.all[1].Now().Unix(), began.Unix())
	for range 20 {
		b.advance(time.Second)
		assert.True(t, counts(), "the broker is still unfenced")
	}
	b.disks[1].Before = nil
	b.runUntil("its log is open again", func() bool { return len(b.all[1].Unusable()) == 0 })
	b.awaitLeader(flights, 1, 2, 3)
}
