package service_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/share"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// reuseScenario is a cluster in which broker 3 has ten records of flights, and broker 2, which is
// down, has the first five. Every broker coordinates some groups.
type reuseScenario struct {
	*brokers
	oldRelease bool // the brokers ignore a request to rewind, as those of 1.5.19 do
}

func startReuseScenario(t *testing.T) *reuseScenario {
	b := &reuseScenario{}
	b.brokers = startWithFailover(t, func(c *service.Config) {
		c.Controller, c.MinInSync, c.GroupPartitions = "quorum", 1, 6
		send := c.Send
		c.Send = func(to service.BrokerID, m service.PeerMessage) error {
			if q, ok := m.(coordinator.GroupsRequest); ok && b.oldRelease {
				m = coordinator.GroupsRequest{ID: q.ID}
			}
			return send(to, m)
		}
	})
	b.createTopic("flights", 1, 2)
	b.awaitCoordinator()
	b.moveFlights(3, 2)
	b.runUntil("broker 3 leads", func() bool { return b.leader(1, flights) == 3 })
	b.advance(time.Second)

	b.fill(3, 5)
	b.kill(2)
	b.advance(3 * time.Second)
	b.fill(3, 5)
	return b
}

func (b *reuseScenario) loseLeader() {
	b.kill(3)
	b.open(2)
	b.advance(5 * time.Second)
	require.Equal(b.t, replica.None, b.leader(1, flights))
}

func (b *brokers) electUnclean(via service.BrokerID) error {
	return b.awaitErr("an election", func(done func(error)) { b.all[via].ElectLeader(flights, true, done) })
}

func (b *brokers) coordinatorOf(name string) *service.Service {
	id, err := await(b, "a coordinator", func(done func(service.BrokerID, error)) {
		b.all[1].Coordinator().FindCoordinator(name, done)
	})
	require.NoError(b.t, err)
	return b.all[id]
}

func (b *brokers) commitAsKafkaClient(name string, offset int64) {
	offsets := map[service.Partition]coordinator.OffsetAndMetadata{
		flights: {Offset: offset, Note: coordinator.OffsetMetadata{LeaderEpoch: 2, Metadata: "kept"}},
	}
	require.NoError(b.t, b.awaitErr("a commit", func(done func(error)) {
		b.coordinatorOf(name).Coordinator().CommitClassic(name, group.ClassicRequest{Generation: -1}, offsets, done)
	}))
}

func (b *brokers) commitOf(name string) coordinator.OffsetAndMetadata {
	all, err := await(b, "offsets", func(done func(map[service.Partition]coordinator.OffsetAndMetadata, error)) {
		b.coordinatorOf(name).Coordinator().CommittedWithMetadata(name, done)
	})
	require.NoError(b.t, err)
	require.Contains(b.t, all, flights)
	return all[flights]
}

func (b *brokers) joinFlights(name string) (leave func()) { return b.joinTopic(name, "flights") }

// joinTopic adds a member that stays for five minutes, and returns a function that removes it.
func (b *brokers) joinTopic(name, topic string) (leave func()) {
	joined, err := await(b, "a join", func(done func(coordinator.GroupReply, error)) {
		q := group.Request{Topics: []string{topic}, SessionTimeout: 5 * time.Minute}
		b.coordinatorOf(name).Coordinator().Join(name, q, done)
	})
	require.NoError(b.t, err)

	send := func(q group.Request) {
		q.Member, q.Generation = joined.Member, joined.Generation
		_, err := await(b, "a reply", func(done func(coordinator.GroupReply, error)) {
			b.coordinatorOf(name).Coordinator().Group(name, q, done)
		})
		require.NoError(b.t, err)
	}
	send(group.Request{Kind: group.Sync})
	return func() { send(group.Request{Kind: group.Leave}) }
}

func TestUncleanElectionRewindsGroups(t *testing.T) {
	for _, via := range []service.BrokerID{1, 2} { // one of them has to forward the request
		b := startReuseScenario(t)
		for offset := range int64(11) {
			b.commitAsKafkaClient(fmt.Sprint("at-", offset), offset)
		}
		b.loseLeader()

		require.NoError(t, b.electUnclean(via))
		b.fill(2, 8)

		// The new coordinators have only what was stored.
		b.open(3)
		b.advance(30 * time.Second)
		for offset := range int64(11) {
			want := coordinator.OffsetAndMetadata{Offset: offset, Note: coordinator.OffsetMetadata{LeaderEpoch: 2, Metadata: "kept"}}
			if offset > 5 {
				want.Offset, want.Note.LeaderEpoch = 5, -1
			}
			assert.Equal(t, want, b.commitOf(fmt.Sprint("at-", offset)))
		}
	}
}

func TestUncleanElectionReportsWhereOffsetsAreReused(t *testing.T) {
	b := startReuseScenario(t)
	b.loseLeader()

	result, err := await(b.brokers, "an election", func(done func(controller.FailoverResult, error)) {
		b.all[1].ElectUnclean(flights, done)
	})
	require.NoError(t, err)
	a, _ := b.all[1].Image().Assignment(flights)
	assert.Equal(t, controller.FailoverResult{
		Partition: flights, New: 2, LeaderEpoch: a.LeaderEpoch, LogEndOffset: 5, ISR: a.ISR,
	}, result)
}

// A member that has committed nothing can still be beyond the new log end.
func TestUncleanElectionIsRefusedWhileAGroupHasMembers(t *testing.T) {
	b := startReuseScenario(t)
	b.commitAsKafkaClient("stopped", 10)
	leave := b.joinFlights("running")
	b.loseLeader()

	err := b.electUnclean(1)
	require.ErrorIs(t, err, failure.BadRequest)
	assert.ErrorContains(t, err, `group "running" reads flights/0`)
	assert.Equal(t, replica.None, b.leader(1, flights))
	assert.EqualValues(t, 10, b.commitOf("stopped").Offset, "a refusal changes nothing")

	leave()
	require.NoError(t, b.electUnclean(1))
	assert.EqualValues(t, 5, b.commitOf("stopped").Offset)
}

func TestUncleanElectionNamesEveryObstacle(t *testing.T) {
	b := startReuseScenario(t)
	b.moveShards(1)
	require.NoError(t, b.awaitErr("a move", func(done func(error)) {
		b.all[1].Reassign(groupsPartition, []service.BrokerID{3}, done)
	}))
	b.advance(5 * time.Second)

	want := []string{"__groups/0 has no leader", "`logbook failover __groups --unclean`"}
	for i := range 6 {
		if name := fmt.Sprint("running-", i); b.coordinatorOf(name) == b.all[1] {
			b.joinFlights(name)
			want = append(want, fmt.Sprintf("group %q reads flights/0", name))
		}
	}
	require.Greater(t, len(want), 4)
	b.loseLeader()

	err := b.electUnclean(1)
	require.ErrorIs(t, err, failure.BadRequest)
	for _, obstacle := range want {
		assert.ErrorContains(t, err, obstacle)
	}
}

// moveShards leaves each partition of __groups only the given replicas.
func (b *brokers) moveShards(to ...service.BrokerID) {
	for id := range b.all[1].Image().Topic(coordinator.GroupsTopic).Partitions {
		require.NoError(b.t, b.awaitErr("a move", func(done func(error)) {
			b.all[1].Reassign(service.Partition{Topic: coordinator.GroupsTopic, ID: id}, to, done)
		}))
	}
	b.advance(5 * time.Second)
}

func TestUncleanElectionRewindsAGroupThatReadsAnotherTopic(t *testing.T) {
	b := startReuseScenario(t)
	b.createTopic("hotels", 1, 1)
	b.commitAsKafkaClient("moved-on", 10)
	b.joinTopic("moved-on", "hotels")
	b.loseLeader()

	require.NoError(t, b.electUnclean(1))
	assert.EqualValues(t, 5, b.commitOf("moved-on").Offset)
}

func TestUncleanElectionRewindsAnOpenTransaction(t *testing.T) {
	b := startReuseScenario(t)
	const name = "billing"
	producer, err := await(b.brokers, "a producer", func(done func(transaction.Producer, error)) {
		b.coordinatorOf(name).Coordinator().BeginProducer(name, transaction.Nobody, 5*time.Minute, done)
	})
	require.NoError(t, err)
	require.NoError(t, b.awaitErr("a transaction", func(done func(error)) {
		b.coordinatorOf(name).Coordinator().EnlistGroup(name, producer, name, done)
	}))
	require.NoError(t, b.awaitErr("a pending commit", func(done func(error)) {
		offsets := map[service.Partition]coordinator.OffsetAndMetadata{flights: {Offset: 10}}
		q := group.ClassicRequest{Generation: -1}
		b.coordinatorOf(name).Coordinator().CommitInTransaction(name, name, producer, q, offsets, done)
	}))
	b.loseLeader()

	require.NoError(t, b.electUnclean(1))
	require.NoError(t, b.awaitErr("the commit", func(done func(error)) {
		b.coordinatorOf(name).Coordinator().FinishTransaction(name, producer, true, done)
	}))
	assert.EqualValues(t, 5, b.commitOf(name).Offset)
}

func TestUncleanElectionRewindsShareGroups(t *testing.T) {
	for first, want := range map[int64][]int64{0: {5, 6, 7}, 2: {0, 1, 5, 6, 7}} {
		b := startReuseScenario(t)
		acquire := func(leader service.BrokerID) (offsets []int64) {
			q := service.ShareFetch{
				Group: "workers", Member: "m", Partitions: []service.Partition{flights}, Limit: 100, MaxBytes: 1 << 20,
			}
			got, _ := await(b.brokers, "records", func(done func([]service.ShareFetchResult, error)) {
				b.all[leader].FetchShare(q, func(all []service.ShareFetchResult) { done(all, nil) })
			})
			require.NoError(t, got[0].Err)
			for _, a := range got[0].Acquired {
				for offset := a.First; offset <= a.Last; offset++ {
					offsets = append(offsets, offset)
				}
			}
			return offsets
		}

		require.NoError(t, b.awaitErr("a start offset", func(done func(error)) {
			b.coordinatorOf("workers").Coordinator().SetShared("workers", map[service.Partition]int64{flights: 0}, done)
		}))
		require.Len(t, acquire(3), 10)
		require.NoError(t, b.awaitErr("an acknowledgement", func(done func(error)) {
			ack := share.Ack{First: first, Last: 9, Outcomes: []share.Outcome{share.Accept}}
			b.all[3].Acknowledge("workers", "m", flights, []share.Ack{ack}, done)
		}))
		b.loseLeader()

		require.NoError(t, b.electUnclean(1))
		b.fill(2, 3)
		assert.Equal(t, want, acquire(2), "accepted from offset %d", first)
	}
}

func TestUncleanElectionNeedsEveryCoordinator(t *testing.T) {
	t.Run("offline", func(t *testing.T) {
		b := startReuseScenario(t)
		require.NoError(t, b.awaitErr("a move", func(done func(error)) {
			b.all[1].Reassign(groupsPartition, []service.BrokerID{3}, done)
		}))
		b.advance(3 * time.Second)
		b.loseLeader()

		assert.ErrorContains(t, b.electUnclean(1), "__groups/0 has no leader")
		assert.Equal(t, replica.None, b.leader(1, flights))
	})

	t.Run("older release", func(t *testing.T) {
		b := startReuseScenario(t)
		b.loseLeader()
		b.advance(30 * time.Second) // both brokers lead partitions of __groups again
		b.oldRelease = true

		assert.ErrorContains(t, b.electUnclean(1), "upgrade it first")
		assert.Equal(t, replica.None, b.leader(1, flights))
	})
}
