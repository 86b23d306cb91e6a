package service_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/replica"
	"logbook/engine/service"
)

const (
	partitionDir = flightsDir + "/partition-000000"
	repairMarker = partitionDir + "/lost-records"
)

// repairScenario is a cluster whose partition has records in several segments.
type repairScenario struct {
	*brokers
	written []string
}

func startRepairScenario(t *testing.T, replicas, minISR int, settings map[string]*string) *repairScenario {
	b := &repairScenario{brokers: startWithFailover(t, func(c *service.Config) {
		c.Controller, c.MinInSync, c.Log.SegmentBytes = "quorum", minISR, 1<<10
	})}
	b.createTopic("flights", 1, replicas)
	if settings != nil {
		require.NoError(t, b.changeTopic(service.TopicChange{Name: "flights", Settings: settings}))
	}
	b.advance(3 * time.Second)
	for range 12 {
		b.writeNext()
	}
	b.advance(time.Second)
	return b
}

func (b *repairScenario) assignment() replica.Assignment {
	a, _ := b.all[b.anyLive()].Image().Assignment(flights)
	return a
}

func (b *repairScenario) writeNext() {
	value := fmt.Sprint(len(b.written), strings.Repeat(".", 100))
	_, err := b.produce(b.assignment().Leader, flights, value)
	require.NoError(b.t, err)
	b.written = append(b.written, value)
}

func (b *repairScenario) repair(id service.BrokerID) {
	plan, err := commitlog.PlanRepair(b.disks[id], partitionDir, nil)
	require.NoError(b.t, err)
	require.NotEmpty(b.t, plan.Lost)
	require.NoError(b.t, plan.Apply())
}

// requireNoGapIsServed runs the cluster for some time, during which any broker that serves a fetch must have the first record.
func (b *repairScenario) requireNoGapIsServed(d time.Duration) {
	for end := b.now.Add(d); b.now.Before(end); b.advance(20 * time.Millisecond) {
		for id := range service.BrokerID(len(b.all)) {
			if b.down[id+1] {
				continue
			}
			f := b.fetch(id+1, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, MaxBytes: 1 << 20, Copies: true}}})[0]
			require.NotEqual(b.t, service.OutOfRange, codeOf(f.Err))
			if f.Err == nil && len(f.Frames) > 0 {
				require.Equal(b.t, b.written[0], values(b.t, f)[0], "broker %d, %+v", id+1, b.assignment())
			}
		}
	}
}

func codeOf(err error) service.Code {
	if e, ok := errors.AsType[*failure.Error](err); ok {
		return e.Code
	}
	return ""
}

// requireReplicasHold waits until all replicas are in sync and trusted, and checks their records.
func (b *repairScenario) requireReplicasHold(want []string) {
	b.runUntil("all replicas are in sync", func() bool {
		a := b.assignment()
		marked := slices.ContainsFunc(a.Replicas, func(id service.BrokerID) bool { return slices.Contains(b.disks[id].Files(partitionDir), repairMarker) })
		return len(b.queue) == 0 && !marked && len(a.ISR) == len(a.Replicas)
	})
	b.advance(2 * time.Second)
	for _, id := range b.assignment().Replicas {
		var got []string
		for r, err := range b.all[id].Own(flights) {
			require.NoError(b.t, err)
			got = append(got, string(r.Value))
		}
		assert.Equal(b.t, want, got, "broker %d", id)
	}
	b.writeNext()
}

// Whichever replicas are repaired, and in whichever order the cluster starts, the one intact replica restores the records.
func TestRepairedReplicaIsCopiedAgain(t *testing.T) {
	for _, c := range []struct {
		name     string
		minISR   int
		settings map[string]*string
	}{{"default", 2, nil}, {"min.insync.replicas=1", 1, nil}, {"deferred fsync", 2, map[string]*string{"flush.ms": new("100")}}} {
		for _, repaired := range [][]service.BrokerID{{1}, {2}, {3}, {1, 2}, {1, 3}, {2, 3}} {
			t.Run(fmt.Sprint(c.name, repaired), func(t *testing.T) {
				t.Parallel()
				b := startRepairScenario(t, 3, c.minISR, c.settings)
				for id := range service.BrokerID(3) {
					b.kill(id + 1)
				}
				for _, id := range repaired {
					b.corrupt(id, flights)
					b.repair(id)
				}
				for id := range service.BrokerID(3) {
					b.open(id + 1)
				}
				b.requireNoGapIsServed(4 * time.Second)
				b.requireReplicasHold(b.written)
			})
		}
	}
}

// The last ISR member has the latest records, and the other replica those that the repair gave up. Neither is lost.
func TestRepairOfLastISRMember(t *testing.T) {
	for name, damage := range map[string]func(*repairScenario, service.BrokerID){
		"flipped bit": func(b *repairScenario, id service.BrokerID) { b.corrupt(id, flights) },
		"first segment lost": func(b *repairScenario, id service.BrokerID) {
			require.NoError(b.t, b.disks[id].Remove(partitionDir+"/"+commitlog.SegmentName(0)+".log"))
		},
	} {
		for minISR, wait := range map[int]time.Duration{1: 3 * time.Second, 2: 15 * time.Second} {
			t.Run(fmt.Sprint(name, " ", minISR), func(t *testing.T) {
				t.Parallel()
				b := startRepairScenario(t, 2, minISR, nil)
				leader, follower := b.assignment().Leader, b.successor(flights)
				b.kill(follower)
				b.runUntil("the follower has left the ISR", func() bool { return len(b.assignment().ISR) == 1 })
				if minISR == 1 { // otherwise the follower is eligible, and the repaired replica waits for it without a limit
					b.writeNext()
				}
				b.kill(leader)
				damage(b, leader)
				b.repair(leader)
				b.open(leader)
				b.requireNoGapIsServed(wait)
				b.open(follower)
				b.requireNoGapIsServed(2 * time.Second)
				b.requireReplicasHold(b.written)
			})
		}
	}
}

// If no replica has the lost records, the partition continues without them.
func TestRepairOfEveryReplica(t *testing.T) {
	for _, settings := range []map[string]*string{nil, {"flush.ms": new("100")}} {
		for _, replicas := range []int{1, 3} {
			b := startRepairScenario(t, replicas, 2, settings)
			all := b.assignment().Replicas
			for _, id := range all {
				b.kill(id)
			}
			for _, id := range all {
				b.corrupt(id, flights)
				b.repair(id)
				b.open(id)
			}
			began := b.now
			b.requireReplicasHold(b.written[1:])
			if replicas == 1 {
				assert.Less(t, b.now.Sub(began), 8*time.Second, "a single replica waits for no other")
			}
		}
	}
}
