package service_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

func (b *brokers) changeTopic(c controller.TopicChange) error {
	b.t.Helper()
	_, err := await(b, "a change", func(done func(int, error)) { b.all[1].ChangeTopic(c, func(err error) { done(0, err) }) })
	return err
}

// awaitMetadata waits until cond is true for the metadata of every live broker.
func (b *brokers) awaitMetadata(what string, cond func(*metadata.Image) bool) {
	b.t.Helper()
	b.runUntil(what, func() bool {
		for id, s := range b.all {
			if !b.down[id] && !cond(s.Image()) {
				return false
			}
		}
		return len(b.queue) == 0
	})
}

// put produces a value through the current leader, retrying until it succeeds. It may write duplicates.
func (b *brokers) put(p service.Partition, value string) {
	b.t.Helper()
	b.runUntil("a leader accepts the record", func() bool {
		leader := b.leader(1, p)
		if leader == replica.None || b.down[leader] {
			return false
		}
		_, err := b.produce(leader, p, value)
		return err == nil
	})
}

// A topic can be given more partitions, reconfigured, deleted and recreated. A broker that is down during the deletion
// applies it after restarting.
func TestTopicsChange(t *testing.T) {
	for _, kind := range []string{"manual", "first-alive"} {
		t.Run(kind, func(t *testing.T) {
			b := start(t, 3, func(c *service.Config) { c.Controller = kind })
			b.createTopic("flights", 2, 3)
			for i := range 3 {
				b.put(flights, fmt.Sprint("old ", i))
			}
			require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Partitions: 5, Settings: map[string]*string{"retention.ms": new("60000")}}))
			b.awaitMetadata("five partitions", func(i *metadata.Image) bool {
				t := i.Topic("flights")
				return t != nil && len(t.Partitions) == 5 && t.Settings["retention.ms"] == "60000"
			})
			last := service.Partition{Topic: "flights", ID: 4}
			b.put(last, "x")

			for what, err := range map[string]error{
				"fewer":          b.changeTopic(controller.TopicChange{Name: "flights", Partitions: 3}),
				"no setting":     b.changeTopic(controller.TopicChange{Name: "flights", Settings: map[string]*string{"retention": new("1")}}),
				"bad value":      b.changeTopic(controller.TopicChange{Name: "flights", Settings: map[string]*string{"retention.ms": new("soon")}}),
				"internal topic": b.changeTopic(controller.TopicChange{Name: "__groups", Delete: true}),
			} {
				assert.Equal(t, failure.BadRequest, requireFailure(t, err).Code, what)
			}
			assert.Equal(t, failure.UnknownTopic, requireFailure(t, b.changeTopic(controller.TopicChange{Name: "nothing", Delete: true})).Code)

			b.kill(3)
			b.advance(3 * time.Second)
			require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Delete: true}))
			b.awaitMetadata("the topic is deleted", func(i *metadata.Image) bool { return i.Topic("flights") == nil })
			_, err := b.produce(1, flights, "x")
			assert.Equal(t, failure.UnknownTopic, requireFailure(t, err).Code)
			for id := service.BrokerID(1); id <= 2; id++ {
				for _, f := range b.disks[id].Files("data") {
					require.NotContains(t, f, "flights", "the topic's files are removed")
				}
			}
			b.open(3)
			b.runUntil("broker 3 applies the deletion", func() bool {
				return b.all[3].Image().Topic("flights") == nil && !slices.ContainsFunc(b.disks[3].Files("data"), func(f string) bool {
					return strings.Contains(f, "flights")
				})
			})

			b.createTopic("flights", 1, 3)
			b.put(flights, "new")
			assert.Equal(t, []string{"new"}, slices.Compact(b.read(flights)))

			for id := service.BrokerID(1); id <= 3; id++ { // restart each broker to check that the topic changes were persisted
				require.NoError(t, b.close(id))
			}
			for id := service.BrokerID(1); id <= 3; id++ {
				b.open(id)
			}
			b.put(flights, "after")
			assert.Equal(t, []string{"new", "after"}, slices.Compact(b.read(flights)))
		})
	}
}

// A topic created on both sides of a network partition converges to one topic after the partition heals.
func TestTwoTopicsOfOneNameBecomeOne(t *testing.T) {
	b := start(t, 2, func(c *service.Config) { c.Controller = "first-alive" })
	b.mute = true
	b.advance(5 * time.Second)
	for id, n := range map[service.BrokerID]int{1: 1, 2: 3} {
		_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
			b.all[id].CreateTopic(controller.TopicSpec{Name: "dup", Partitions: n, Replication: 2}, done)
		})
		require.NoError(t, err)
	}
	b.mute = false
	var ids []topic.ID
	b.awaitMetadata("the brokers agree on the topic ID", func(*metadata.Image) bool {
		one, two := b.all[1].Image().Topic("dup"), b.all[2].Image().Topic("dup")
		ids = []topic.ID{one.ID, two.ID}
		return len(one.Partitions) == 3 && len(two.Partitions) == 3 && one.ID == two.ID
	})
	assert.Equal(t, ids[0], ids[1])
	for i := range 3 {
		p := service.Partition{Topic: "dup", ID: i}
		b.put(p, "x")
	}
}

// Concurrent auto-creation on several brokers yields one topic ID. Recreating the topic after deletion yields a new ID.
func TestConcurrentAutoCreate(t *testing.T) {
	b := start(t, 2, func(c *service.Config) { c.Controller = "first-alive" })
	make := func() topic.ID {
		var made []topic.ID
		for id := service.BrokerID(1); id <= 2; id++ {
			b.all[id].AutoCreateTopic("flights", 2, func(err error) {
				if err == nil { // ignore failures, which are expected on a broker that already knows the topic
					made = append(made, b.all[id].Image().Topic("flights").ID)
				}
			})
		}
		b.awaitMetadata("the topic exists", func(i *metadata.Image) bool { return i.Topic("flights") != nil })
		b.runUntil("one creation succeeds", func() bool { return len(made) > 0 })
		for _, id := range append(made, b.all[1].Image().Topic("flights").ID, b.all[2].Image().Topic("flights").ID) {
			require.Equal(t, made[0], id)
		}
		return made[0]
	}
	first := make()
	require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Delete: true}))
	b.awaitMetadata("the topic is deleted", func(i *metadata.Image) bool { return i.Topic("flights") == nil })
	assert.NotEqual(t, first, make())

	_, err := await(b, "a response", func(done func(int, error)) {
		b.all[1].AutoCreateTopic("__groups", 1, func(err error) { done(0, err) })
	})
	assert.Equal(t, failure.BadRequest, requireFailure(t, err).Code)
}

// Any broker forwards auto-creation to the controller.
func TestAutoCreateThroughAnyBroker(t *testing.T) {
	for _, controller := range []string{"manual", "quorum"} {
		b := start(t, 3, func(c *service.Config) { c.Controller = controller })
		b.runUntil("the brokers are unfenced", func() bool {
			return b.all[1].Image().Usable(1) && b.all[1].Image().Usable(2) && b.all[1].Image().Usable(3)
		})
		for id := service.BrokerID(1); id <= 3; id++ {
			name := fmt.Sprint("topic-", id)
			_, err := await(b, "a response", func(done func(int, error)) {
				b.all[id].AutoCreateTopic(name, 1, func(err error) { done(0, err) })
			})
			require.NoError(t, err, "%s, through broker %d", controller, id)
			b.awaitMetadata("all brokers know the topic", func(i *metadata.Image) bool { return i.Topic(name) != nil })
			_, err = await(b, "a response", func(done func(int, error)) {
				b.all[id].AutoCreateTopic(name, 1, func(err error) { done(0, err) })
			})
			assert.Equal(t, failure.TopicExists, requireFailure(t, err).Code)
		}
	}
}

// A broker that has missed a topic's creation and deletion creates it again, with a new ID and with its own replica.
func TestAutoCreateWithStaleMetadata(t *testing.T) {
	stale := replica.None
	b := start(t, 3, func(c *service.Config) {
		c.Controller, c.HealthEvery, c.RequestTimeout = "quorum", 5*time.Second, 20*time.Second
		send := c.Send
		c.Send = func(to service.BrokerID, m service.PeerMessage) error {
			wrapped, _ := m.(service.ControllerMessage)
			if _, raft := wrapped.Message.(controller.RaftMessage); raft && to == stale {
				return nil
			}
			return send(to, m)
		}
	})
	b.advance(30 * time.Second)
	active := b.all[b.all[1].ControllerID()]
	slow := active.ID()%3 + 1
	run := func(begin func(func(error))) {
		_, err := await(b, "a response", func(done func(int, error)) { begin(func(err error) { done(0, err) }) })
		require.NoError(t, err)
	}
	stale = slow
	run(func(done func(error)) { active.AutoCreateTopic("flights", 1, done) })
	deleted := active.Image().Topic("flights").ID
	run(func(done func(error)) {
		active.ChangeTopic(controller.TopicChange{Name: "flights", Delete: true}, done)
	})
	run(func(done func(error)) {
		b.all[slow].AutoCreateTopic("flights", 1, done)
		b.advance(time.Millisecond)
		stale = replica.None
	})
	b.awaitMetadata("all brokers know the topic", func(i *metadata.Image) bool { return i.Topic("flights") != nil })
	assert.NotEqual(t, deleted, active.Image().Topic("flights").ID)
	for id, s := range b.all {
		assert.NoError(t, s.Problem(flights), "broker %d", id)
	}
}

func TestTopicsOnCaseInsensitiveFileSystem(t *testing.T) {
	for name, kind := range failoverControllers {
		t.Run(name, func(t *testing.T) {
			b := startWithFailover(t, func(c *service.Config) { kind(c); c.Log.FS.(*vfs.Mem).FoldCase = true })
			b.createTopic("Flights", 1, 3)
			b.deleteTopic("Flights")
			b.advance(time.Second)
			b.createTopic("flights", 1, 3)
			b.write(b.awaitLeader(flights, 1, 2, 3), flights, "a")

			_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
				b.all[1].CreateTopic(controller.TopicSpec{Name: "FLIGHTS", Partitions: 2}, done)
			})
			require.ErrorContains(t, err, "differ only in case")
			assert.Equal(t, failure.BadRequest, requireFailure(t, err).Code)
			assert.Nil(t, b.all[1].Image().Topic("FLIGHTS"))

			for id := range service.BrokerID(3) {
				require.NoError(t, b.close(id+1))
				b.open(id + 1)
				assert.Empty(t, b.all[id+1].Unusable())
			}
			b.advance(10 * time.Second)
			assert.Equal(t, []string{"a"}, b.read(flights))
		})
	}
}

// These brokers exchange no Introduce, like one that has been down since the other started.
func TestCRC32TopicNeedsNoIntroductions(t *testing.T) {
	b := start(t, 2, nil)
	b.createTopic("flights", 1, 1)

	spec := controller.TopicSpec{Name: "keyed", Partitions: 1, Replication: 1, Partitioner: "crc32"}
	created, err := await(b, "the topic", func(done func(*metadata.Topic, error)) {
		b.all[1].CreateTopic(spec, done)
	})
	require.NoError(t, err)
	assert.Equal(t, "crc32", created.Partitioner)
}
