package service_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/record"
	"logbook/engine/service"
)

func quorum(c *service.Config) { c.Controller, c.MinInSync = "quorum", 2 }

// corrupt flips a bit in the first batch of a broker's replica.
func (b *brokers) corrupt(id service.BrokerID, p service.Partition) {
	b.t.Helper()
	name := filepath.Join("data/topics", p.Topic, fmt.Sprintf("partition-%06d", p.ID), commitlog.SegmentName(0)+".log")
	f, err := b.disks[id].Open(name)
	require.NoError(b.t, err)
	at := make([]byte, 1)
	_, err = f.ReadAt(at, 64)
	require.NoError(b.t, err)
	_, err = f.WriteAt([]byte{at[0] ^ 4}, 64)
	require.NoError(b.t, err)
	require.NoError(b.t, f.Sync())
	require.NoError(b.t, f.Close())
}

// produceIdempotent produces one record as an idempotent producer.
func (b *brokers) produceIdempotent(id service.BrokerID, p service.Partition, sequence int32, value string) (service.Produced, error) {
	b.t.Helper()
	batch, err := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte(value)}}, record.Encoding{
		Timestamp: b.now, Producer: &record.Producer{ID: 7, BaseSequence: sequence},
	}, commitlog.Limits{})
	require.NoError(b.t, err)
	return await(b, "a produce", func(done func(service.Produced, error)) {
		b.all[id].Produce(service.Produce{Topic: p.Topic, Partition: p.ID, Batch: batch}, done)
	})
}

// successor returns the broker that will lead p if its leader fails.
func (b *brokers) successor(p service.Partition) service.BrokerID {
	a, _ := b.all[b.anyLive()].Image().Assignment(p)
	for _, id := range a.Replicas {
		if id != a.Leader && !b.down[id] && slices.Contains(a.ISR, id) {
			return id
		}
	}
	return a.Leader
}

func (b *brokers) anyLive() service.BrokerID {
	for id := range len(b.disks) {
		if !b.down[service.BrokerID(id+1)] {
			return service.BrokerID(id + 1)
		}
	}
	return 0
}

// startWithFailover starts three brokers with a controller that elects leaders automatically.
func startWithFailover(t *testing.T, controller func(*service.Config)) *brokers {
	b := start(t, 3, controller)
	b.runUntil("there is a controller", func() bool {
		return b.all[1].Controller() != "quorum" || b.all[1].ControllerID() != 0 && len(b.all[1].Image().Brokers()) == 3
	})
	return b
}

var failoverControllers = map[string]func(*service.Config){"first-alive": firstAlive, "quorum": quorum}

// awaitRepair waits until a corrupt replica has been restored from its leader. It skips the wait in clusters that have
// no automatic repair.
func (b *brokers) awaitRepair(id service.BrokerID) {
	b.t.Helper()
	if b.all[id].Controller() == "quorum" {
		b.runUntil("the replica is restored", func() bool { return len(b.all[id].Unusable()) == 0 })
	}
}

// A leader that finds corruption while loading producer state hands over leadership, and its replica is restored from the new leader.
func TestCorruptProducerStateCausesFailover(t *testing.T) {
	for name, controller := range failoverControllers {
		t.Run(name, func(t *testing.T) {
			b := startWithFailover(t, controller)
			b.createTopic("flights", 1, 3)
			old := b.awaitLeader(flights, 1, 2, 3)
			for i := range 3 {
				b.write(old, flights, fmt.Sprint(i))
			}
			for id := range b.all {
				require.NoError(t, b.close(id))
			}
			for id := range b.all {
				b.open(id)
			}
			b.advance(10 * time.Second)
			next := b.awaitLeader(flights, 1, 2, 3)
			b.corrupt(next, flights)
			_, err := b.produceIdempotent(next, flights, 0, "a")
			assert.Equal(t, failure.Unavailable, requireFailure(t, err).Code, "the error must be retriable: %v", err)
			assert.ErrorContains(t, err, "corrupt")
			assert.Equal(t, []service.Partition{flights}, b.all[next].Unusable())
			b.runUntil("a new leader accepts the record", func() bool {
				leader := b.leader(next, flights)
				if leader == 0 || b.down[leader] {
					b.step()
					return false
				}
				_, err := b.produceIdempotent(leader, flights, 0, "a")
				return err == nil
			})
			assert.NotEqual(t, next, b.leader(next, flights))
			b.awaitLeader(flights, 1, 2, 3)
			b.awaitRepair(next)
			assert.Equal(t, []string{"0", "1", "2", "a"}, slices.Compact(b.read(flights)))
		})
	}
}

// If a new coordinator's replica of __groups is corrupt, another broker takes over.
func TestCorruptGroupsLogCausesFailover(t *testing.T) {
	groups := service.Partition{Topic: coordinator.GroupsTopic}
	for name, controller := range failoverControllers {
		t.Run(name, func(t *testing.T) {
			b := startWithFailover(t, controller)
			b.createTopic("flights", 1, 3)
			b.write(b.awaitLeader(flights, 1, 2, 3), flights, "a")
			b.runUntil("a coordinator is found", func() bool {
				_, err := await(b, "the coordinator", func(done func(service.BrokerID, error)) { b.all[1].Coordinator().FindCoordinator("dashboards", done) })
				return err == nil
			})
			old := b.awaitLeader(groups, 1, 2, 3)
			b.runUntil("a commit is stored", func() bool {
				_, err := await(b, "a commit", func(done func(struct{}, error)) {
					b.all[old].Coordinator().SetOffsets("dashboards", map[service.Partition]int64{flights: 1}, nil, false, func(err error) { done(struct{}{}, err) })
				})
				return err == nil
			})
			next := b.successor(groups)
			b.corrupt(next, groups)
			b.kill(old)
			var committed map[service.Partition]int64
			led := map[service.BrokerID]bool{}
			b.runUntil("the offsets are available", func() bool {
				leader := b.leader(next, groups)
				if leader == 0 || b.down[leader] {
					b.step()
					return false
				}
				led[leader] = true
				all, err := await(b, "offsets", func(done func(map[service.Partition]int64, error)) {
					b.all[leader].Coordinator().Committed("dashboards", 0, done)
				})
				if err != nil {
					require.NotEqual(t, failure.Damaged, requireFailure(t, err).Code, "the error must be retriable: %v", err)
				}
				committed = all
				return err == nil
			})
			assert.Equal(t, map[service.Partition]int64{flights: 1}, committed)
			assert.True(t, led[next], "the corrupt replica must have been the leader")
			b.open(old)
			b.awaitLeader(groups, 1, 2, 3)
			b.awaitRepair(next)
		})
	}
}

// A single broker cannot fail over, so its errors name the corrupt file.
func TestSingleBrokerReportsCorruptFile(t *testing.T) {
	groups := service.Partition{Topic: coordinator.GroupsTopic}
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	b.write(1, flights, "a")
	_, err := await(b, "the coordinator", func(done func(service.BrokerID, error)) { b.all[1].Coordinator().FindCoordinator("dashboards", done) })
	require.NoError(t, err)
	b.runUntil("the coordinator is ready", func() bool { return b.all[1].Coordinator().GroupsReady() == nil })
	_, err = await(b, "a commit", func(done func(struct{}, error)) {
		b.all[1].Coordinator().SetOffsets("dashboards", map[service.Partition]int64{flights: 1}, nil, false, func(err error) { done(struct{}{}, err) })
	})
	require.NoError(t, err)
	require.NoError(t, b.close(1))
	b.corrupt(1, groups)
	b.corrupt(1, flights)
	b.open(1)
	b.runUntil("the broker is the leader", func() bool { return b.all[1].Coordinator().GroupsReady() == nil })
	b.runUntil("the error is no longer retriable", func() bool {
		_, err = await(b, "names", b.all[1].Coordinator().ListGroups)
		return err == nil || requireFailure(t, err).Code != failure.Unavailable
	})
	for what, err := range map[string]error{
		"the list of groups": err,
		"a group": func() error {
			_, err := await(b, "offsets", func(done func(map[service.Partition]int64, error)) {
				b.all[1].Coordinator().Committed("dashboards", 0, done)
			})
			return err
		}(),
		"a producer": func() error { _, err := b.produceIdempotent(1, flights, 0, "b"); return err }(),
	} {
		require.Error(t, err, what)
		assert.Equal(t, failure.Damaged, requireFailure(t, err).Code, "%s: %v", what, err)
		assert.ErrorContains(t, err, commitlog.SegmentName(0)+".log", what)
	}
	assert.Len(t, b.all[1].Unusable(), 2)
	_, err = b.produce(1, flights, "c")
	assert.NoError(t, err, "other writes still succeed")
}
