package service_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/group"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// awaitErr starts an asynchronous request, runs the brokers until it completes, and returns its error.
func (b *brokers) awaitErr(what string, begin func(done func(error))) error {
	b.t.Helper()
	_, err := await(b, what, func(done func(struct{}, error)) { begin(func(err error) { done(struct{}{}, err) }) })
	return err
}

// awaitCoordinator waits until a group coordinator is ready. Its FindCoordinator request creates the __groups topic.
func (b *brokers) awaitCoordinator() {
	b.t.Helper()
	b.runUntil("a coordinator", func() bool {
		_, err := await(b, "a response", func(done func(service.BrokerID, error)) { b.all[1].FindCoordinator("g", done) })
		return err == nil
	})
	b.runUntil("the coordinator is ready", func() bool { return len(b.queue) == 0 })
}

func (b *brokers) commit(name string, p service.Partition, offset int64) {
	b.t.Helper()
	require.NoError(b.t, b.awaitErr("a commit", func(done func(error)) {
		b.all[1].SetOffsets(name, map[service.Partition]int64{p: offset}, nil, true, done)
	}))
}

func (b *brokers) committed(name string) map[service.Partition]int64 {
	b.t.Helper()
	all, err := await(b, "offsets", func(done func(map[service.Partition]int64, error)) { b.all[1].Committed(name, 0, done) })
	require.NoError(b.t, err)
	return all
}

func (b *brokers) deleteTopic(name string) {
	b.t.Helper()
	require.NoError(b.t, b.awaitErr("a deletion", func(done func(error)) { b.all[1].ChangeTopic(controller.TopicChange{Name: name, Delete: true}, done) }))
}

// Offsets expire only if offsets.retention.minutes is set and the group is empty. A group without offsets is then removed.
func TestOffsetsExpire(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	b.awaitCoordinator()
	_, err := b.produce(1, flights, "a", "b", "c")
	require.NoError(t, err)
	b.commit("old", flights, 1)
	b.commit("read", flights, 1)
	joined, err := await(b, "a join", func(done func(service.GroupReply, error)) {
		b.all[1].Join("read", group.Request{Topics: []string{"flights"}, SessionTimeout: 30 * time.Minute}, done)
	})
	require.NoError(t, err)
	pass := func(d time.Duration) {
		for end := b.now.Add(d); b.now.Before(end); b.step() {
		}
	}
	pass(20 * time.Minute)
	assert.Len(t, b.committed("old"), 1)

	minutes := "5"
	require.NoError(t, b.awaitErr("a setting", func(done func(error)) {
		b.all[1].ChangeBroker(service.BrokerSettingsChange{Broker: replica.None, Settings: map[string]*string{"offsets.retention.minutes": &minutes}}, done)
	}))
	pass(time.Minute)
	assert.Empty(t, b.committed("old"))
	assert.Len(t, b.committed("read"), 1)
	_, err = await(b, "a response", func(done func(service.GroupReply, error)) {
		b.all[1].Group("read", group.Request{Kind: group.Leave, Member: joined.Member}, done)
	})
	require.NoError(t, err)
	pass(4 * time.Minute)
	assert.Len(t, b.committed("read"), 1, "its last member has left just now")
	pass(20 * time.Minute)
	names, _ := await(b, "groups", b.all[1].Groups)
	assert.Empty(t, names)
}
