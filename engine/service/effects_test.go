package service_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// A topic is created, grown, moved and deleted at random while the brokers' background tasks run late, as on a busy
// machine. A broker's metadata and replicas then lag behind the controller's, but every partition must end up writable.
func TestTopicChangesOnSlowBrokers(t *testing.T) {
	seeds := uint64(30)
	if testmode.Exhaustive {
		seeds = 1500
	}
	for _, kind := range []string{"quorum", "manual"} {
		for seed := range seeds {
			t.Run(fmt.Sprint(kind, "/", seed), func(t *testing.T) { changeTopicsOnSlowBrokers(t, kind, rand.New(rand.NewPCG(seed, 0))) })
		}
	}
}

func changeTopicsOnSlowBrokers(t *testing.T, kind string, random *rand.Rand) {
	var late []func()
	slow, starts := replica.None, byte(0)
	b := start(t, 3, func(c *service.Config) {
		c.Controller, c.HealthEvery, c.RequestTimeout = kind, 5*time.Second, 20*time.Second
		starts++
		c.Random = rand.NewChaCha8([32]byte{starts}) // a restarted broker must not repeat its topic IDs
		run := c.Go
		c.Go = func(task func()) {
			if c.ID == slow && random.IntN(4) == 0 {
				late = append(late, task)
				return
			}
			run(task)
		}
	})
	release := func() { b.queue, late = append(b.queue, late...), nil }
	defer func() { slow = replica.None; release() }()
	b.advance(30 * time.Second) // elect a controller
	b.createTopic("flights", 1, 3)
	anyBroker := func() service.BrokerID { return service.BrokerID(1 + random.IntN(3)) }

	slow = anyBroker()
	pending, choices := 0, 5+random.IntN(12) // choices beyond the fourth are moves
	done := func(error) { pending-- }        // requests conflict, so any of them may be refused
	epochs := map[topic.ID]int32{}
	restartAt := random.IntN(60) // half of the runs have no restart
	for i := range 30 {
		if i == restartAt {
			id := anyBroker()
			slow = replica.None
			release()
			b.kill(id)
			b.open(id)
			b.advance(time.Duration(random.IntN(30)) * time.Second)
			slow = anyBroker()
		}
		pending++
		s := b.all[anyBroker()]
		switch random.IntN(choices) {
		case 0:
			spec := controller.TopicSpec{Name: "flights", Partitions: 1 + random.IntN(2), Replication: 1 + random.IntN(3)}
			s.CreateTopic(spec, func(_ *metadata.Topic, err error) { done(err) })
		case 1:
			s.ChangeTopic(controller.TopicChange{Name: "flights", Delete: true}, done)
		case 2:
			s.ChangeTopic(controller.TopicChange{Name: "flights", Partitions: 2 + random.IntN(2)}, done)
		case 3:
			s.AutoCreateTopic("flights", 1, done)
		default:
			s.Reassign(flights, []service.BrokerID{anyBroker()}, done)
		}
		for len(b.queue) > 0 {
			b.step()
		}
		if created := s.Image().Topic("flights"); created != nil {
			if epoch, seen := epochs[created.ID]; seen {
				require.Equal(t, epoch, created.Epoch, "a recreated topic has a new ID")
			}
			epochs[created.ID] = created.Epoch
		}
		if len(late) > 0 && random.IntN(2) == 0 {
			j := random.IntN(len(late))
			b.queue, late = append(b.queue, late[j]), slices.Delete(late, j, j+1)
		}
	}
	slow = replica.None
	release()
	b.runUntil("all requests are answered", func() bool { return pending == 0 })
	b.advance(30 * time.Second)

	for p, a := range b.all[1].Image().Assignments() {
		require.NotEqual(t, replica.None, a.Leader, "%s has a leader", p)
		require.Empty(t, a.Target, "the reassignment of %s has finished", p)
		require.Equal(t, slices.Sorted(slices.Values(a.Replicas)), a.ISR, "all replicas of %s are in sync", p)
		_, err := b.produce(a.Leader, p, "x")
		require.NoError(t, err)
	}
}

func TestReplicaKeepsItsFilesWhileTheLeaderIsCorrupt(t *testing.T) {
	b := startRepairScenario(t, 2, 1, nil)
	leader := b.assignment().Leader
	follower := b.successor(flights)
	b.kill(follower)
	b.advance(5 * time.Second)
	b.corrupt(follower, flights)
	b.repair(follower)

	b.corrupt(leader, flights)
	b.fetch(leader, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights}}})
	require.Error(t, b.all[leader].Problem(flights))

	b.open(follower)
	b.advance(10 * time.Second)
	require.Equal(t, leader, b.assignment().Leader)
	require.True(t, b.hasRepairedFiles(follower))
}
