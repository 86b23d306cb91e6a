package service_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

// A failover triggered by an operator keeps acknowledged records. The old leader returns as a follower and rejoins the
// ISR once its replica is recovered.
func TestFailoverAndRecovery(t *testing.T) {
	b := start(t, 3, func(c *service.Config) { c.Acks, c.MinInSync = replica.Quorum, 2 })
	b.createTopic("flights", 3, 3)
	var p service.Partition
	for i := range 3 { // find a partition that the controller does not lead
		if p = (service.Partition{Topic: "flights", ID: i}); b.leader(1, p) != 1 {
			break
		}
	}
	old := b.leader(1, p)
	_, err := b.produce(old, p, "a", "b")
	require.NoError(t, err)
	_, err = await(b, "a failover", func(done func(controller.FailoverResult, error)) { b.all[1].Failover(p, done) })
	assert.Equal(t, failure.LeaderAvailable, requireFailure(t, err).Code)

	b.kill(old)
	f, err := await(b, "a failover", func(done func(controller.FailoverResult, error)) { b.all[1].Failover(p, done) })
	require.NoError(t, err)
	assert.Equal(t, []any{old, int64(2), int32(1)}, []any{f.Old, f.LogEndOffset, f.LeaderEpoch})
	b.runUntil("the new leader knows", func() bool { return b.leader(f.New, p) == f.New && len(b.queue) == 0 })
	_, err = b.produce(f.New, p, "c")
	require.NoError(t, err)

	b.open(old)
	b.runUntil("the old leader knows", func() bool { return b.leader(old, p) == f.New })
	_, err = b.produce(old, p, "x")
	assert.Equal(t, failure.NotLeader, requireFailure(t, err).Code)
	b.runUntil("it is in sync again", func() bool {
		a, _ := b.all[1].Image().Assignment(p)
		return len(a.ISR) == 3
	})
	got := b.fetch(f.New, service.Fetch{Partitions: []service.FetchPartition{{Partition: p, MaxBytes: 1 << 20}}})[0]
	assert.Equal(t, []string{"a", "b", "c"}, values(t, got))
}

// Admin commands that arrive before Service.Start must still complete, because the listeners may already be accepting
// requests.
func TestCommandsBeforeStart(t *testing.T) {
	for _, kind := range []string{"manual", "first-alive"} {
		s, err := service.Open(service.Config{
			ID: 1, Data: "data", Brokers: []service.BrokerID{1}, Controller: kind, Acks: replica.Quorum, Log: commitlog.Options{FS: vfs.NewMem()},
		})
		require.NoError(t, err)
		made := make(chan error, 1)
		s.CreateTopic(controller.TopicSpec{Name: "flights", Partitions: 1, Replication: 1}, func(_ *metadata.Topic, err error) { made <- err })
		s.Start()
		require.NoError(t, <-made, kind)
		s.CreateTopic(controller.TopicSpec{Name: "flights", Partitions: 1, Replication: 1}, func(_ *metadata.Topic, err error) { made <- err })
		assert.Equal(t, failure.TopicExists, requireFailure(t, <-made).Code, kind)
		require.NoError(t, s.Close())
	}
}

func TestCloseFailsCommandsWaitingForStart(t *testing.T) {
	s, err := service.Open(service.Config{ID: 1, Data: "data", Brokers: []service.BrokerID{1}, Controller: "manual", Log: commitlog.Options{FS: vfs.NewMem()}})
	require.NoError(t, err)
	made := make(chan error, 1)
	s.CreateTopic(controller.TopicSpec{Name: "flights", Partitions: 1, Replication: 1}, func(_ *metadata.Topic, err error) { made <- err })
	require.NoError(t, s.Close())
	assert.Error(t, <-made)
}
