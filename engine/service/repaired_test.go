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

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/service"
)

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
	for _, lost := range [][]int{{1, 6}, {1, 6, 9}, {1, 9}, {3, 4, 7, 8}} {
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
