package service_test

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

var threeBrokers = []service.BrokerID{1, 2, 3}

const uncleanSetting = "unclean.leader.election.enable"

// damages lists what can happen to the replica of a stopped broker.
var damages = map[string]func(*repairScenario, service.BrokerID){
	"repaired": func(b *repairScenario, id service.BrokerID) {
		b.corrupt(id, flights)
		b.repair(id)
	},
	"unopenable": func(b *repairScenario, id service.BrokerID) {
		require.NoError(b.t, b.disks[id].Remove(partitionDir+"/checkpoint"))
	},
	"missing": func(b *repairScenario, id service.BrokerID) {
		for _, name := range b.disks[id].Files(partitionDir) {
			require.NoError(b.t, b.disks[id].Remove(name))
		}
	},
	"last batch taken for a torn write": func(b *repairScenario, id service.BrokerID) {
		l, err := commitlog.Open(partitionDir, commitlog.Options{FS: b.disks[id]})
		require.NoError(b.t, err)
		_, err = l.Truncate(l.EndOffset() - 1)
		require.NoError(b.t, err)
		require.NoError(b.t, l.Close())
	},
}

func (b *repairScenario) killAll() {
	for _, id := range threeBrokers {
		b.kill(id)
	}
}

func (b *repairScenario) hasRepairedFiles(id service.BrokerID) bool {
	return slices.Contains(b.disks[id].Files(partitionDir), repairMarker)
}

func TestDamagedReplicaLosesElectionAfterClusterRestart(t *testing.T) {
	for topic, settings := range map[string]map[string]*string{
		"default":        nil,
		"minimum ISR 1":  {"min.insync.replicas": new("1")},
		"deferred fsync": {"flush.ms": new("1000")},
		"unclean":        {uncleanSetting: new("true")},
		"both":           {"flush.ms": new("1000"), uncleanSetting: new("true")},
	} {
		for name, damage := range damages {
			for _, victim := range threeBrokers {
				t.Run(fmt.Sprint(topic, "/", name, "/", victim), func(t *testing.T) {
					t.Parallel()
					b := startRepairScenario(t, 3, 2, settings)
					b.killAll()
					damage(b, victim)
					for _, id := range threeBrokers {
						b.open(id)
					}

					before := b.assignment().LeaderEpoch
					resume := b.stallReplicaWork(victim)
					b.advance(2 * time.Second)
					a := b.assignment()
					assert.NotContains(t, []service.BrokerID{replica.None, victim}, a.Leader)
					assert.LessOrEqual(t, a.LeaderEpoch, before+2, "one election is enough")
					assert.Zero(t, a.UncleanEpoch)

					resume()
					b.requireReplicasHold(b.written)
				})
			}
		}
	}
}

func TestIntactReplicaLeadsWhileThirdBrokerIsDown(t *testing.T) {
	for _, ids := range [][3]service.BrokerID{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
		repaired, intact, late := ids[0], ids[1], ids[2]
		b := startRepairScenario(t, 3, 2, nil)
		b.killAll()
		damages["repaired"](b, repaired)

		b.open(repaired)
		b.open(intact)
		b.requireNoGapIsServed(3 * time.Second)
		require.Equal(t, intact, b.assignment().Leader, ids)
		b.writeNext()

		b.open(late)
		b.requireReplicasHold(b.written)
	}
}

// The leader fails either before it is asked, or while the replacement waits in the queue.
func TestReplicaKeepsItsFilesWithoutALiveLeader(t *testing.T) {
	for _, queued := range []bool{false, true} {
		b := startRepairScenario(t, 2, 1, nil)
		leader := b.assignment().Leader
		follower := b.successor(flights)
		b.kill(follower)
		b.advance(2 * time.Second)
		damages["repaired"](b, follower)

		b.open(follower)
		resume := func() {}
		if queued {
			resume = b.stallReplicaWork(follower)
			b.advance(2 * time.Second)
		}
		b.kill(leader)
		b.advance(3 * time.Second)
		resume()
		b.advance(time.Second)
		require.True(t, b.hasRepairedFiles(follower), "queued: %t", queued)

		b.open(leader)
		b.requireReplicasHold(b.written)
	}
}

func TestUncleanElectionReplacesUnusableLastISRMember(t *testing.T) {
	for _, name := range []string{"unopenable", "missing"} {
		b := startRepairScenario(t, 2, 1, map[string]*string{uncleanSetting: new("true")})
		leader := b.assignment().Leader
		follower := b.successor(flights)
		b.kill(follower)
		b.advance(2 * time.Second)
		b.kill(leader)
		damages[name](b, leader)

		b.open(leader)
		b.advance(2 * time.Second)
		b.open(follower)
		b.requireReplicasHold(b.written)
	}
}

func TestRecoverKeepsRecordsOfCompactedTopic(t *testing.T) {
	b := startRepairScenario(t, 3, 2, map[string]*string{"segment.bytes": new("1024")})
	compact := map[string]*string{"cleanup.policy": new("compact")}
	require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Settings: compact}))
	leader := b.all[b.assignment().Leader]
	for range 30 {
		q := service.Produce{Topic: "flights", Batch: b.keyedBatch("k", strings.Repeat("v", 100))}
		_, err := await(b.brokers, "a produce", func(done func(service.Produced, error)) {
			leader.Produce(q, done)
		})
		require.NoError(t, err)
	}
	require.NoError(t, leader.Maintain())

	follower := b.successor(flights)
	recoverFollower := func() error {
		_, err := await(b.brokers, "the recovery", func(done func(bool, error)) {
			b.all[follower].Recover(flights, func(err error) { done(true, err) })
		})
		return err
	}
	require.NoError(t, recoverFollower())

	keep := map[string]*string{"cleanup.policy": new("delete")}
	require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Settings: keep}))
	b.advance(time.Second)
	assert.ErrorContains(t, recoverFollower(), "is in the ISR and was not truncated")
	b.advance(5 * time.Second)
	assert.Contains(t, b.assignment().ISR, follower)

	truncated, err := commitlog.Asides(b.disks[follower], partitionDir, nil)
	require.NoError(t, err)
	assert.Empty(t, truncated, "an ISR member could be elected without these records")
}

func TestLogOfDeletedTopicDoesNotSurviveACrash(t *testing.T) {
	b := startRepairScenario(t, 3, 2, nil)
	b.kill(3)
	b.advance(2 * time.Second)
	require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Delete: true}))
	b.createTopic("flights", 1, 3)

	b.open(3)
	b.stallReplicaWork(3)
	b.advance(2 * time.Second)
	b.kill(3)
	b.open(3)
	for r, err := range b.all[3].LocalRecords(flights) {
		require.Error(t, err, "offset %d belongs to the deleted topic", r.Offset)
	}
	b.requireReplicasHold(nil)
}

func TestIdleReplicaIsReopenedAfterFailedRoll(t *testing.T) {
	b := startRepairScenario(t, 3, 2, map[string]*string{"segment.ms": new("2000")})
	follower := b.successor(flights)
	b.advance(2 * time.Second)
	b.disks[follower].Inject(func(vfs.Op) error { return syscall.ENOSPC })
	b.all[follower].Maintain()
	b.disks[follower].Inject(nil)
	require.Error(t, b.all[follower].Problem(flights))

	b.advance(6 * time.Second)
	require.NoError(t, b.all[follower].Problem(flights))
	b.requireReplicasHold(b.written)
}

// A leader whose disk has failed cannot store the news of its replacement.
func TestFailedLeaderDoesNotRejectSequence(t *testing.T) {
	b := startRepairScenario(t, 3, 2, nil)
	leader := b.assignment().Leader
	_, err := b.produceIdempotent(leader, flights, 0, "first")
	require.NoError(t, err)

	b.disks[leader].Inject(func(vfs.Op) error { return syscall.EIO })
	_, err = b.produce(leader, flights, "fails")
	require.Error(t, err)
	b.disks[leader].Inject(nil)

	_, err = b.produceIdempotent(leader, flights, 2, "third")
	assert.NotEqual(t, failure.BadRequest, requireFailure(t, err).Code)
	b.advance(6 * time.Second)
}

func TestReplacementResumesAfterDiskError(t *testing.T) {
	b := startRepairScenario(t, 3, 2, nil)
	follower := b.successor(flights)
	b.kill(follower)
	damages["repaired"](b, follower)
	b.open(follower)

	b.disks[follower].Inject(func(op vfs.Op) error {
		if op.Kind == vfs.OpCreate && strings.HasPrefix(op.Name, partitionDir+"/log.meta") {
			return syscall.ENOSPC
		}
		return nil
	})
	b.advance(2 * time.Second)
	require.ErrorIs(t, b.all[follower].Problem(flights), syscall.ENOSPC)

	b.disks[follower].Inject(nil)
	b.requireReplicasHold(b.written)
}

func TestReassignmentWaitsForALeader(t *testing.T) {
	b := startRepairScenario(t, 3, 2, map[string]*string{"flush.ms": new("1000")})
	b.killAll()
	damages["missing"](b, 1)
	b.open(1)
	b.open(2)
	b.advance(3 * time.Second)

	_, err := await(b.brokers, "the reassignment", func(done func(bool, error)) {
		b.all[1].Reassign(flights, []service.BrokerID{1}, func(err error) { done(true, err) })
	})
	require.NoError(t, err)
	b.advance(time.Second)
	require.Len(t, b.assignment().Replicas, 3)

	b.open(3)
	b.requireReplicasHold(b.written)
}

func TestTopicIsRecreatedAfterFailedRemoval(t *testing.T) {
	b := startRepairScenario(t, 3, 2, nil)
	b.disks[3].Inject(func(op vfs.Op) error {
		if op.Kind == vfs.OpRemove && strings.HasPrefix(op.Name, partitionDir) {
			return syscall.EIO
		}
		return nil
	})
	require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Delete: true}))
	b.advance(time.Second)
	b.disks[3].Inject(nil)

	b.createTopic("flights", 1, 3)
	b.requireReplicasHold(nil)
}
