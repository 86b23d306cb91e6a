package service_test

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/group"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/vfs"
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

func TestOffsetsAreDeletedWithTheirTopic(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	b.createTopic("trains", 1, 1)
	b.awaitCoordinator()
	trains := service.Partition{Topic: "trains"}
	for _, p := range []service.Partition{flights, trains} {
		_, err := b.produce(1, p, "a", "b", "c")
		require.NoError(t, err)
		b.commit("g", p, 2)
	}
	b.deleteTopic("flights")
	assert.Equal(t, map[service.Partition]int64{trains: 2}, b.committed("g"))
	b.createTopic("flights", 1, 1)
	assert.Equal(t, map[service.Partition]int64{trains: 2}, b.committed("g"))
	_, err := b.produce(1, flights, "d")
	require.NoError(t, err)
	b.commit("g", flights, 1)

	require.NoError(t, b.close(1))
	b.open(1)
	b.runUntil("the broker is the leader", func() bool { _, err := b.all[1].PartitionState(flights); return err == nil && len(b.queue) == 0 })
	assert.Equal(t, map[service.Partition]int64{flights: 1, trains: 2}, b.committed("g"))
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

// Members of the native protocol keep their group's offsets, even if no sweep ever sees one.
func TestBriefMembersKeepOffsets(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	b.awaitCoordinator()
	b.write(1, flights, "a")
	b.commit("g", flights, 1)

	change := service.BrokerSettingsChange{
		Broker: replica.None, Settings: map[string]*string{"offsets.retention.minutes": new("2")},
	}
	err := b.awaitErr("a setting", func(done func(error)) { b.all[1].ChangeBroker(change, done) })
	require.NoError(t, err)

	b.advance(10 * time.Second) // the sweeps are 30 seconds apart
	for range 5 {
		joined, err := await(b, "a join", func(done func(service.GroupReply, error)) {
			b.all[1].Join("g", group.Request{Topics: []string{"flights"}}, done)
		})
		require.NoError(t, err)

		_, err = await(b, "a leave", func(done func(service.GroupReply, error)) {
			b.all[1].Group("g", group.Request{Kind: group.Leave, Member: joined.Member}, done)
		})
		require.NoError(t, err)
		b.advance(time.Minute)
	}
	assert.Equal(t, map[service.Partition]int64{flights: 1}, b.committed("g"))

	b.advance(2 * time.Minute)
	assert.Empty(t, b.committed("g"))
}

// A coordinator that is isolated by a network partition may have been replaced, so it must not serve offsets.
func TestPartitionedCoordinatorServesNoOffsets(t *testing.T) {
	b := start(t, 3, func(c *service.Config) { c.Acks, c.MinInSync = replica.Quorum, 2 })
	b.createTopic("flights", 1, 3)
	b.awaitCoordinator()
	_, err := b.produce(b.leader(1, flights), flights, "a", "b", "c")
	require.NoError(t, err)
	require.EqualValues(t, 1, b.leader(1, service.Partition{Topic: service.GroupsTopic}))
	b.commit("g", flights, 2)
	assert.Equal(t, map[service.Partition]int64{flights: 2}, b.committed("g"))

	b.mute = true
	var old reply[map[service.Partition]int64]
	var noted reply[map[service.Partition]service.OffsetAndMetadata]
	b.all[1].Committed("g", 0, old.set)
	b.all[1].CommittedWithMetadata("g", noted.set)
	for end := b.now.Add(time.Second); b.now.Before(end); b.step() {
	}
	assert.False(t, old.done > 0 && old.err == nil)
	assert.False(t, noted.done > 0 && noted.err == nil)
	b.mute = false
	b.runUntil("the network partition has healed", func() bool {
		all, err := await(b, "offsets", func(done func(map[service.Partition]int64, error)) { b.all[1].Committed("g", 0, done) })
		return err == nil && all[flights] == 2
	})
}

// Offset commits that arrive during a log write are batched, in order, into the next write. Each commit gets its own
// result.
func TestCommitsShareAWrite(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 12, 1)
	b.awaitCoordinator()
	b.commit("g", flights, 0)
	writes := 0
	b.disks[1].After = func(op vfs.Op) {
		if op.Kind == vfs.OpWrite && strings.Contains(op.Name, service.GroupsTopic) && strings.HasSuffix(op.Name, ".log") {
			writes++
		}
	}
	commit := func(q group.ClassicRequest, p int, offset int64) *reply[struct{}] {
		r := new(reply[struct{}])
		b.all[1].CommitClassic("g", q, map[service.Partition]service.OffsetAndMetadata{{Topic: "flights", ID: p}: {Offset: offset}},
			func(err error) { r.set(struct{}{}, err) })
		return r
	}
	anybody := group.ClassicRequest{Generation: -1}
	var good []*reply[struct{}]
	for p := range 10 {
		good = append(good, commit(anybody, p, int64(p)))
	}
	unknown := commit(group.ClassicRequest{Member: "m", Generation: 4}, 10, 10)
	good = append(good, commit(anybody, 9, 90), commit(anybody, 11, 11))
	b.runUntil("all are answered", func() bool { return len(b.queue) == 0 })
	for _, r := range good {
		assert.Equal(t, reply[struct{}]{done: 1}, *r)
	}
	assert.Equal(t, 1, unknown.done)
	require.Error(t, unknown.err)
	assert.Equal(t, 2, writes, "one write for the first commit and one for the rest")
	want := map[service.Partition]int64{}
	for p := range 9 {
		want[service.Partition{Topic: "flights", ID: p}] = int64(p)
	}
	want[service.Partition{Topic: "flights", ID: 9}], want[service.Partition{Topic: "flights", ID: 11}] = 90, 11
	assert.Equal(t, want, b.committed("g"))

	// Acknowledged commits survive a power failure, and a failed write is not acknowledged.
	b.disks[1].After = nil
	b.disks[1].Before = func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && strings.Contains(op.Name, service.GroupsTopic) {
			return syscall.EIO
		}
		return nil
	}
	lost := []*reply[struct{}]{commit(anybody, 0, 100), commit(anybody, 1, 100), commit(anybody, 2, 100)}
	b.runUntil("all are answered", func() bool { return lost[0].done > 0 && lost[1].done > 0 && lost[2].done > 0 })
	for _, r := range lost {
		assert.Equal(t, 1, r.done)
		require.Error(t, r.err)
	}
	b.disks[1].Before = nil
	require.NoError(t, b.close(1))
	b.disks[1] = b.disks[1].LosePower()
	b.open(1)
	b.runUntil("the broker is the leader", func() bool { _, err := b.all[1].PartitionState(flights); return err == nil && len(b.queue) == 0 })
	assert.Equal(t, want, b.committed("g"))
}
