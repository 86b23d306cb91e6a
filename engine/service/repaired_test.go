package service_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/metadata"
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
		require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Settings: settings}))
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
			require.NotEqual(b.t, failure.OutOfRange, codeOf(f.Err))
			if f.Err == nil && len(f.Frames) > 0 {
				require.Equal(b.t, b.written[0], values(b.t, f)[0], "broker %d, %+v", id+1, b.assignment())
			}
		}
	}
}

func codeOf(err error) failure.Code {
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
		for r, err := range b.all[id].LocalRecords(flights) {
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

// startFiveBrokers returns a cluster whose partition is led by broker 3 and followed by 4 and 5.
// Brokers 1 and 2 keep a controller active while two of those are down.
func startFiveBrokers(t *testing.T, edit func(*service.Config)) *repairScenario {
	b := &repairScenario{brokers: start(t, 5, func(c *service.Config) {
		c.Controller, c.MinInSync, c.Log.SegmentBytes = "quorum", 1, 1<<10
		edit(c)
	})}
	b.advance(3 * time.Second)

	spec := controller.TopicSpec{
		Name: "flights", Partitions: 1, Replication: 3, Replicas: [][]service.BrokerID{{3, 4, 5}},
	}
	_, err := await(b.brokers, "a topic", func(done func(*metadata.Topic, error)) {
		b.all[1].CreateTopic(spec, done)
	})
	require.NoError(t, err)
	b.advance(3 * time.Second)
	return b
}

// writeUntil writes records until there are n, and lets the followers learn the high watermark.
func (b *repairScenario) writeUntil(n int) {
	for len(b.written) < n {
		b.writeNext()
	}
	b.advance(time.Second)
}

// dropFollower stops a follower, and waits for it to leave the ISR.
func (b *repairScenario) dropFollower(id service.BrokerID) {
	b.kill(id)
	b.runUntil("the follower has left the ISR", func() bool {
		return !slices.Contains(b.assignment().ISR, id)
	})
	b.advance(time.Second)
}

// loseRecords corrupts records of a stopped broker, and repairs its log.
func (b *repairScenario) loseRecords(id service.BrokerID, offsets ...int) {
	for _, name := range b.disks[id].Files(partitionDir) {
		b.disks[id].Edit(name, func(data []byte) []byte {
			for _, offset := range offsets {
				// The byte before a value is its length, which sets "1..." apart from "11...".
				value := b.written[offset]
				stored := append(binary.AppendVarint(nil, int64(len(value))), value...)
				if at := bytes.Index(data, stored); at >= 0 {
					data[at+10] ^= 1
				}
			}
			return data
		})
	}
	b.repair(id)
}

func without(values []string, offsets ...int) (kept []string) {
	for i, v := range values {
		if !slices.Contains(offsets, i) {
			kept = append(kept, v)
		}
	}
	return kept
}

// unevenFollowers stops brokers 4, 5 and 3 when they have 4, 8 and 12 records.
func (b *repairScenario) unevenFollowers() {
	b.writeUntil(4)
	b.dropFollower(4)
	b.writeUntil(8)
	b.dropFollower(5)
	b.writeUntil(12)
	b.kill(3)
}

// Whichever follower returns first, only the records that no replica has are lost.
func TestLongestFollowerSucceedsRepairedLeader(t *testing.T) {
	losses := [][]int{{1, 6, 9}}
	if testmode.Exhaustive {
		losses = append(losses, []int{1, 6}, []int{1, 9}, []int{3, 4, 7, 8})
	}

	for _, lost := range losses {
		for _, order := range [][2]service.BrokerID{{4, 5}, {5, 4}} {
			for _, late := range []time.Duration{0, time.Second, 20 * time.Second} {
				t.Run(fmt.Sprint(lost, order, late), func(t *testing.T) {
					t.Parallel()

					// A broker that has just started can send before its peers have reconnected to it.
					unreachable := map[service.BrokerID]bool{}
					b := startFiveBrokers(t, func(c *service.Config) {
						send := c.Send
						c.Send = func(to service.BrokerID, m service.PeerMessage) error {
							if c.ID == 3 && unreachable[to] {
								return errors.New("not connected yet")
							}
							return send(to, m)
						}
					})
					b.unevenFollowers()
					b.loseRecords(3, lost...)

					b.open(3)
					b.open(order[0])
					b.requireNoGapIsServed(late)
					unreachable[order[1]] = true
					b.open(order[1])
					b.requireNoGapIsServed(2 * time.Second)
					clear(unreachable)

					nowhere := slices.DeleteFunc(slices.Clone(lost), func(o int) bool { return o < 8 })
					b.requireReplicasHold(without(b.written, nowhere...))
				})
			}
		}
	}
}

func TestFollowerKeepsRecordsOfSegmentsThatLeaderLost(t *testing.T) {
	for _, all := range []bool{false, true} {
		b := startFiveBrokers(t, func(*service.Config) {})
		b.unevenFollowers()
		b.open(3)
		b.advance(3 * time.Second)
		b.writeUntil(24)
		b.kill(3)

		segments := slices.DeleteFunc(b.disks[3].Files(partitionDir), func(name string) bool {
			return !strings.HasSuffix(name, ".log")
		})
		if !all {
			segments = segments[:len(segments)-1]
		}
		for _, name := range segments {
			require.NoError(t, b.disks[3].Remove(name))
		}
		b.repair(3)

		b.open(3)
		b.open(4)
		b.open(5)
		own := b.stored(3)
		require.Less(t, len(own), 24-8)
		b.requireReplicasHold(slices.Concat(b.written[:8], own))
	}
}

func TestRepairedLeaderGivesUpOnAbsentFollower(t *testing.T) {
	t.Parallel()
	b := startFiveBrokers(t, func(*service.Config) {})
	b.unevenFollowers()
	b.loseRecords(3, 0, 9)

	b.open(3)
	b.open(4)
	b.requireNoGapIsServed(35 * time.Second)
	require.EqualValues(t, 4, b.assignment().Leader)

	b.open(5)
	b.requireReplicasHold(without(b.written, 9))
}

func TestFollowerCrossesGapBetweenLeaderEpochs(t *testing.T) {
	t.Parallel()
	b := startFiveBrokers(t, func(*service.Config) {})
	b.writeUntil(2)
	b.dropFollower(4)
	b.dropFollower(5)
	b.writeUntil(4)
	b.kill(3)
	b.open(3)
	b.advance(3 * time.Second)
	b.writeUntil(8)
	b.kill(3)
	b.loseRecords(3, 0, 3, 4)

	b.open(3)
	b.open(4)
	b.open(5)
	b.requireReplicasHold(without(b.written, 3, 4))
}

// startThreeUnder returns three brokers with the named controller, and an empty partition.
func startThreeUnder(t *testing.T, kind string) *repairScenario {
	b := &repairScenario{brokers: start(t, 3, func(c *service.Config) {
		c.Controller, c.MinInSync, c.Log.SegmentBytes = kind, 1, 1<<10
	})}
	b.advance(time.Second)
	b.createTopic("flights", 1, 3)
	b.advance(time.Second)
	return b
}

// failOverIfAdvised follows the advice of a repaired leader under the manual controller.
func (b *repairScenario) failOverIfAdvised(leader service.BrokerID) {
	if b.all[1].Controller() != "manual" {
		return
	}
	require.ErrorContains(b.t, b.all[leader].Problem(flights), "run `logbook failover flights 0`")
	assert.Equal(b.t, []service.Partition{flights}, b.leaderless())

	_, err := await(b.brokers, "a failover", func(done func(controller.FailoverResult, error)) {
		b.all[1].Failover(flights, done)
	})
	require.NoError(b.t, err)
}

func TestRepairedReplicaWithoutQuorum(t *testing.T) {
	for _, kind := range []string{"manual", "first-alive"} {
		for _, role := range []string{"follower", "leader", "last ISR member"} {
			t.Run(kind+"/"+role, func(t *testing.T) {
				t.Parallel()
				b := startThreeUnder(t, kind)
				b.writeUntil(6)

				victim := b.assignment().Leader
				switch role {
				case "follower":
					victim = b.successor(flights)
				case "last ISR member":
					for _, id := range b.assignment().Replicas {
						if id != victim {
							b.dropFollower(id)
						}
					}
					b.writeUntil(12)
				}
				for _, id := range threeBrokers {
					if !b.down[id] {
						b.kill(id)
					}
				}
				b.loseRecords(victim, 0)

				for _, id := range threeBrokers {
					b.open(id)
				}
				b.requireNoGapIsServed(15 * time.Second)
				if role != "follower" {
					b.failOverIfAdvised(victim)
				}
				b.requireReplicasHold(b.written)
			})
		}
	}
}

func TestSoleRepairedReplicaServes(t *testing.T) {
	for _, kind := range []string{"manual", "first-alive"} {
		b := &repairScenario{brokers: start(t, 1, func(c *service.Config) { c.Controller = kind })}
		b.createTopic("flights", 1, 1)
		b.writeUntil(3)
		b.kill(1)
		b.loseRecords(1, 0)

		b.open(1)
		b.advance(time.Second)
		assert.Equal(t, b.written[1:], b.read(flights), kind)
		assert.NoError(t, b.replicationProblem(1), kind)
	}
}

// replicationProblem returns what the broker's health shows for the partition.
func (b *repairScenario) replicationProblem(id service.BrokerID) error {
	status := maps.Collect(b.all[id].Replicas())[flights]
	return errors.Join(b.all[id].Problem(flights), status.Problem)
}
