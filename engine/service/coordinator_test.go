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
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// Membership and committed offsets survive a coordinator failover.
func TestGroupSurvivesItsCoordinator(t *testing.T) {
	b := start(t, 3, func(c *service.Config) { c.GroupPartitions = 3 })
	b.createTopic("flights", 2, 3)
	for i := range 2 {
		p := service.Partition{Topic: "flights", ID: i}
		_, err := b.produce(b.leader(1, p), p, "a", "b", "c")
		require.NoError(t, err)
	}
	name := ""
	find := func(id service.BrokerID) service.BrokerID {
		for range 1000 {
			at, err := await(b, "a coordinator", func(done func(service.BrokerID, error)) { b.all[id].FindCoordinator(name, done) })
			if err == nil {
				return at
			}
			b.step()
		}
		require.Fail(t, "no broker coordinates the group", name)
		return replica.None
	}
	at := service.BrokerID(1)
	for i := 0; at == 1; i++ { // avoid broker 1, which is the controller
		name = fmt.Sprint("dashboards-", i)
		at = find(1)
	}
	require.Equal(t, at, find(at), "all brokers agree on the coordinator")
	b.runUntil("it leads the group's partition", func() bool { return len(b.queue) == 0 })
	joined, err := await(b, "a join", func(done func(service.GroupReply, error)) {
		b.all[at].Join(name, group.Request{Topics: []string{"flights"}, SessionTimeout: 10 * time.Second}, done)
	})
	require.NoError(t, err)
	ask := func(r group.Request) (service.GroupReply, error) {
		r.Member, r.Generation = joined.Member, joined.Generation
		return await(b, "a response", func(done func(service.GroupReply, error)) { b.all[at].Group(name, r, done) })
	}
	synced, err := ask(group.Request{Kind: group.Sync})
	require.NoError(t, err)
	assert.Len(t, synced.Partitions, 2)
	_, err = ask(group.Request{Kind: group.Commit, Offsets: map[service.Partition]int64{flights: 2}})
	require.NoError(t, err)
	_, err = ask(group.Request{Kind: group.Commit, Offsets: map[service.Partition]int64{flights: 1}})
	assert.Equal(t, failure.Regression, requireFailure(t, err).Code)
	_, err = await(b, "a response", func(done func(struct{}, error)) {
		b.all[at].SetOffsets(name, map[service.Partition]int64{flights: 0}, nil, true, func(err error) { done(struct{}{}, err) })
	})
	assert.Equal(t, service.BadRequest, requireFailure(t, err).Code, "it has a member: %v", err)

	names, _ := await(b, "groups", b.all[1].Groups)
	assert.Equal(t, []string{name}, names, "listed through another broker")
	d, err := await(b, "a group", func(done func(service.GroupDescription, error)) { b.all[at].DescribeGroup(name, done) })
	require.NoError(t, err)
	require.Len(t, d.Members, 1)
	assert.Equal(t, joined.Member, d.Members[0].ID)

	var internal service.Partition
	for i := range 3 {
		p := service.Partition{Topic: service.GroupsTopic, ID: i}
		if b.leader(1, p) == at {
			internal = p
		}
	}
	b.kill(at)
	failover, err := await(b, "a failover", func(done func(controller.FailoverResult, error)) { b.all[1].Failover(internal, done) })
	require.NoError(t, err)
	require.NotEqual(t, at, failover.New)
	b.runUntil("the broker is the leader", func() bool { return b.leader(failover.New, internal) == failover.New && len(b.queue) == 0 })
	old := joined.Epoch
	at = find(find(1))
	beat, err := ask(group.Request{Kind: group.Heartbeat})
	require.NoError(t, err, "the member did not notice")
	assert.Greater(t, beat.Epoch, old)
	committed, err := await(b, "offsets", func(done func(map[service.Partition]int64, error)) {
		b.all[at].Committed(name, beat.Epoch, done)
	})
	require.NoError(t, err)
	assert.Equal(t, map[service.Partition]int64{flights: 2}, committed)
}

// ListOffset and DeleteRecords are bounded by the high watermark.
func TestOffsetsAndDeletion(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	var times []time.Time
	for i := range 5 {
		b.now = b.now.Add(time.Minute)
		times = append(times, b.now)
		_, err := b.produce(1, flights, fmt.Sprint(i))
		require.NoError(t, err)
	}
	find := func(where service.Where, at time.Time) int64 {
		offset, err := await(b, "an offset", func(done func(int64, error)) {
			b.all[1].ListOffset(flights, where, at, func(offset int64, _ node.PartitionState, err error) { done(offset, err) })
		})
		require.NoError(t, err)
		return offset
	}
	remove := func(below int64) int64 {
		first, err := await(b, "a deletion", func(done func(int64, error)) { b.all[1].DeleteRecords(flights, below, done) })
		require.NoError(t, err)
		return first
	}
	assert.EqualValues(t, 0, find(service.Earliest, time.Time{}))
	assert.EqualValues(t, 5, find(service.Latest, time.Time{}))
	assert.EqualValues(t, 3, find(service.AtTime, times[3]))
	assert.EqualValues(t, 3, find(service.AtTime, times[2].Add(time.Second)))
	assert.EqualValues(t, 5, find(service.AtTime, times[4].Add(time.Second)))
	assert.EqualValues(t, 0, find(service.AtTime, time.Time{}))
	assert.EqualValues(t, 2, remove(2))
	assert.EqualValues(t, 2, find(service.Earliest, time.Time{}))
	assert.EqualValues(t, 2, remove(1), "the log start offset never decreases")
	assert.EqualValues(t, 5, remove(99))
	f := b.fetch(1, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, Offset: 4}}})[0]
	assert.Equal(t, []int64{5, 5}, []int64{requireFailure(t, f.Err).LogStartOffset, requireFailure(t, f.Err).LogEndOffset})
}

// A group whose committed offset is beyond the log end may commit a lower offset. This also works when the coordinator
// and the partition leader are different brokers.
func TestLowerCommitAfterLogShrinks(t *testing.T) {
	for _, brokersUp := range []int{1, 3} {
		b := start(t, brokersUp, nil)
		b.createTopic("flights", 3, 1)
		b.runUntil("the groups topic exists", func() bool {
			_, err := await(b, "a coordinator", func(done func(service.BrokerID, error)) { b.all[1].FindCoordinator("g", done) })
			return err == nil
		})
		var at service.BrokerID
		b.runUntil("a broker coordinates the group", func() bool {
			var err error
			at, err = await(b, "a coordinator", func(done func(service.BrokerID, error)) { b.all[1].FindCoordinator("g", done) })
			return err == nil && at != 0
		})
		set := func(reset bool, offset int64) error {
			offsets := map[service.Partition]int64{}
			for i := range 3 {
				offsets[service.Partition{Topic: "flights", ID: i}] = offset
			}
			_, err := await(b, "a commit", func(done func(int, error)) {
				b.all[at].SetOffsets("g", offsets, nil, reset, func(err error) { done(0, err) })
			})
			return err
		}
		for i := range 3 {
			for range 10 {
				b.put(service.Partition{Topic: "flights", ID: i}, "x")
			}
		}
		b.runUntil("it is committed", func() bool { return set(false, 10) == nil })
		assert.Equal(t, failure.Regression, requireFailure(t, set(false, 5)).Code, "committed offsets must not decrease")
		require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Delete: true}))
		b.awaitMetadata("the topic is deleted", func(i *metadata.Image) bool { return i.Topic("flights") == nil })
		b.createTopic("flights", 3, 1)
		for i := range 3 {
			for range 3 {
				b.put(service.Partition{Topic: "flights", ID: i}, "y")
			}
		}
		require.NoError(t, set(false, 3), "with %d brokers", brokersUp)
		assert.Equal(t, failure.Regression, requireFailure(t, set(false, 1)).Code)

		// Commit offsets beyond the log end, which the Kafka protocol allows.
		beyond := map[service.Partition]service.OffsetAndMetadata{}
		for i := range 3 {
			beyond[service.Partition{Topic: "flights", ID: i}] = service.OffsetAndMetadata{Offset: 100}
		}
		require.NoError(t, b.awaitErr("a commit", func(done func(error)) {
			b.all[at].CommitClassic("g", group.ClassicRequest{Generation: -1}, beyond, done)
		}))
		require.NoError(t, set(false, 2), "with %d brokers", brokersUp)
	}
}

// A client may retry InitProducerId while its first request is still waiting for a transaction to abort. When the
// first request resumes, it must not bump the epoch, because that would fence the client.
func TestWaitingInitDoesNotFenceItsRetry(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	s := b.all[1]
	_, err := await(b, "a coordinator", func(done func(service.BrokerID, error)) { s.FindTransaction("payer", done) })
	require.NoError(t, err)
	begin := func(done func(service.Producer, error)) {
		s.BeginProducer("payer", transaction.Nobody, time.Minute, done)
	}
	for turns := range 40 {
		var first reply[service.Producer]
		begin(first.set)
		for range turns {
			b.step()
		}
		var producer service.Producer
		b.runUntil("the retry succeeds", func() bool {
			producer, err = await(b, "the retry", begin)
			return err == nil
		})
		b.runUntil("the first request ends", func() bool { return first.done > 0 })
		_, err = await(b, "a transaction", func(done func(bool, error)) {
			s.AddToTransaction("payer", producer, []service.Partition{flights}, nil, func(err error) { done(true, err) })
		})
		require.NoError(t, err, "retry after %d turns", turns)
	}
}
