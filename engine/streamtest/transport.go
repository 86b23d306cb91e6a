package streamtest

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// The tests of this file call the methods of a Transport that a Client uses only in rare cases, or
// leaves to other packages.

var events = stream.Partition{Topic: "events"}

// offsetOfEvents returns an offset in the only partition of the topic "events".
func offsetOfEvents(offset int64) map[stream.Partition]int64 {
	return map[stream.Partition]int64{events: offset}
}

func recreateEvents(ctx context.Context, t *testing.T, c *stream.Client, records int) {
	t.Helper()
	require.NoError(t, c.DeleteTopic(ctx, "events"))
	createEvents(t, c, records)
}

// beginTransaction opens a transaction that has written one record to the topic "events".
func beginTransaction(ctx context.Context, t *testing.T, log stream.Transport) stream.ProducerID {
	t.Helper()
	by := stream.ProducerID{Transactional: "billing", ID: -1, Epoch: -1}
	by, err := log.BeginProducer(ctx, by, time.Minute)
	require.NoError(t, err)
	require.NoError(t, log.AddToTransaction(ctx, by, []stream.Partition{events}, "reader"))

	batch, err := record.V2.AppendFrames(nil, []record.Record{{Value: []byte("open")}}, record.Encoding{
		Timestamp: time.Now(), Transactional: true, Producer: &record.Producer{ID: by.ID, Epoch: by.Epoch},
	})
	require.NoError(t, err)
	require.NoError(t, log.ProduceInTransaction(ctx, by, events, batch))
	return by
}

func (s *suite) fixedTraits(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	h := createEvents(t, c, 0)
	traits := c.Transport().Traits()
	assert.Equal(t, traits.Callbacks, c.Transport().Traits().Callbacks)
	if traits.CheckComplete != nil {
		require.NoError(t, traits.CheckComplete([]string{"events"}))
	}

	if limit := traits.MaxKeyBytes; limit > 0 {
		_, err := h.Append(ctx, record.Record{Key: bytes.Repeat([]byte("k"), limit)})
		require.NoError(t, err)
		_, err = h.Append(ctx, record.Record{Key: bytes.Repeat([]byte("k"), limit+1)})
		requireCode(t, failure.TooLarge, err)
	}

	change := stream.TopicChange{Set: map[string]string{"message.timestamp.before.max.ms": "1000"}}
	require.NoError(t, c.AlterTopic(ctx, "events", change))
	_, err := h.Append(stream.Copying(ctx), record.Record{Timestamp: time.Now().Add(-time.Hour)})
	assert.Equal(t, traits.CopiesAreWrites, err != nil, "a copy of an old record: %v", err)
}

func (s *suite) sharedBuffers(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	h := createEvents(t, c, 3)
	first, err := c.Transport().Fetch(ctx, stream.Fetch{Partition: events, SharedBuffers: true})
	require.NoError(t, err)
	want := joinValues(first.Records)
	require.NotEmpty(t, want)

	appendEvents(t, h, 3, 6)
	_, err = c.Transport().Fetch(ctx, stream.Fetch{Partition: events, Offset: 3, SharedBuffers: true})
	require.NoError(t, err)
	assert.Equal(t, want, joinValues(first.Records), "a later fetch has overwritten the records")
}

func (s *suite) identifyTopic(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	createEvents(t, c, 0)
	identify := func() stream.TopicIdentity {
		identity, err := c.Transport().IdentifyTopic(ctx, "events")
		require.NoError(t, err)
		return identity
	}

	first := identify()
	assert.False(t, first.ReplacedBy(identify()))
	recreateEvents(ctx, t, c, 0)
	assert.True(t, first.ReplacedBy(identify()))

	_, err := c.Transport().IdentifyTopic(ctx, "missing")
	requireCode(t, failure.UnknownTopic, err)
}

func (s *suite) recreatedBeforeFirstFetch(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	createEvents(t, c, 3)
	require.NoError(t, c.SetOffsets(ctx, "reader", offsetOfEvents(2)))
	r, err := c.Consumer(ctx, stream.ConsumerOptions{ID: "reader", Topic: "events"})
	require.NoError(t, err)

	recreateEvents(ctx, t, c, 3)
	records, err := r.FetchWait(ctx, 1)
	require.NoError(t, err)
	assert.Zero(t, records[0].Offset)
}

// staleCommits commits the positions of a deleted topic, in each of the three ways.
func (s *suite) staleCommits(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	log := c.Transport()
	createEvents(t, c, 3)
	identity, err := log.IdentifyTopic(ctx, "events")
	require.NoError(t, err)
	stale := stream.Positions{
		Offsets: offsetOfEvents(2), Topics: map[stream.Partition]stream.TopicIdentity{events: identity},
	}
	recreateEvents(ctx, t, c, 3)

	requireCode(t, failure.Rejoin, log.Commit(ctx, "reader", stream.Membership{}, stale))

	by := beginTransaction(ctx, t, log)
	requireCode(t, failure.Rejoin, log.CommitInTransaction(ctx, by, "reader", stream.Membership{}, stale))
	_, err = log.EndTransaction(ctx, by, false)
	require.NoError(t, err)

	joined, err := log.Join(ctx, "workers", stream.Join{
		Topics: []string{"events"}, SessionTimeout: time.Minute, RebalanceTimeout: time.Minute,
	})
	require.NoError(t, err)
	member := stream.Membership{Member: joined.Member, Generation: joined.Generation}
	_, err = log.Sync(ctx, "workers", member)
	require.NoError(t, err)
	requireCode(t, failure.Rejoin, log.Commit(ctx, "workers", member, stale))
	require.NoError(t, log.Leave(ctx, "workers", member))

	for _, group := range []string{"reader", "workers"} {
		committed, err := log.Committed(ctx, group)
		require.NoError(t, err)
		assert.Empty(t, committed, group)
	}
}

func (s *suite) setAndDeleteOffsets(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	log := c.Transport()
	createEvents(t, c, 3)
	_, err := c.CreateTopic(ctx, "other", 1, nil)
	require.NoError(t, err)
	other := map[stream.Partition]int64{{Topic: "other"}: 0}
	require.NoError(t, log.SetOffsets(ctx, "reader", other, false))

	require.NoError(t, log.SetOffsets(ctx, "reader", offsetOfEvents(2), false))
	requireCode(t, failure.Regression, log.SetOffsets(ctx, "reader", offsetOfEvents(1), false))
	back := stream.Positions{Offsets: offsetOfEvents(1)}
	requireCode(t, failure.Regression, log.Commit(ctx, "reader", stream.Membership{}, back))
	require.NoError(t, log.SetOffsets(ctx, "reader", offsetOfEvents(1), true))

	require.NoError(t, log.DeleteOffsets(ctx, "reader", "events"))
	committed, err := log.Committed(ctx, "reader")
	require.NoError(t, err)
	assert.Equal(t, other, committed)
	requireCode(t, failure.BadRequest, log.DeleteOffsets(ctx, "reader", "events"))
}

func (s *suite) openTransaction(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	log := c.Transport()
	h := createEvents(t, c, 1)
	open, err := log.OldestTransaction(ctx, events)
	require.NoError(t, err)
	assert.Nil(t, open)

	by := beginTransaction(ctx, t, log)
	for where, want := range map[stream.Where]int64{stream.Latest: 1, stream.HighWatermark: 2} {
		offset, err := log.Offset(ctx, events, where, time.Time{})
		require.NoError(t, err)
		assert.Equal(t, want, offset, where)
	}
	open, err = log.OldestTransaction(ctx, events)
	require.NoError(t, err)
	if open != nil {
		assert.Equal(t, by.ID, open.ProducerID)
		assert.Contains(t, []string{"", "billing"}, open.TransactionalID)
	}

	next, err := log.EndTransaction(ctx, by, true)
	require.NoError(t, err)
	assert.Contains(t, []int16{by.Epoch, by.Epoch + 1}, next.Epoch)
	s.awaitValues(t, h, map[string]int{"0": 1, "open": 1})
	_, err = log.BeginProducer(ctx, next, time.Minute)
	require.NoError(t, err, "the producer that EndTransaction returned is fenced")
}

// releasedMember checks that a static member which has stopped is still in its group.
func (s *suite) releasedMember(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	log := c.Transport()
	createEvents(t, c, 0)
	joined, err := log.Join(ctx, "workers", stream.Join{
		Instance: "first", Topics: []string{"events"},
		SessionTimeout: time.Minute, RebalanceTimeout: time.Minute,
	})
	require.NoError(t, err)
	member := stream.Membership{Member: joined.Member, Instance: "first", Generation: joined.Generation}
	_, err = log.Sync(ctx, "workers", member)
	require.NoError(t, err)

	log.ReleaseMember("workers", member.Member)
	log.ReleaseMember("workers", "unknown")
	g, err := log.DescribeGroup(ctx, "workers")
	require.NoError(t, err)
	assert.Len(t, g.Members, 1)
	require.NoError(t, log.Leave(ctx, "workers", member))
}

func (s *suite) shareGroups(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	log := c.Transport()
	createEvents(t, c, 3)
	require.NoError(t, c.SetOffsets(ctx, "reader", offsetOfEvents(1)))
	if s.traits.NoShareGroups {
		requireCode(t, failure.BadRequest, log.SetShareOffsets(ctx, "queue", offsetOfEvents(2)))
		names, err := log.ShareGroups(ctx)
		require.NoError(t, err)
		assert.Empty(t, names)
		return
	}

	starts, err := log.ShareOffsets(ctx, "queue")
	require.NoError(t, err)
	assert.Empty(t, starts)

	require.NoError(t, log.SetShareOffsets(ctx, "queue", offsetOfEvents(2)))
	names, err := log.ShareGroups(ctx)
	require.NoError(t, err)
	assert.Equal(t, []string{"queue"}, names)
	starts, err = log.ShareOffsets(ctx, "queue")
	require.NoError(t, err)
	assert.Equal(t, offsetOfEvents(2), starts)
	require.NoError(t, c.DeleteGroup(ctx, "queue"))
}

func (s *suite) groupSettings(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	log := c.Transport()
	want := topic.Settings{"share.isolation.level": "read_committed"}
	if s.traits.NoShareGroups {
		requireCode(t, failure.BadRequest, log.SetGroupSettings(ctx, "configured", want))
		return
	}

	require.NoError(t, log.SetGroupSettings(ctx, "configured", want))
	require.NoError(t, log.SetGroupSettings(ctx, "configured", topic.Settings{"share.auto.offset.reset": "earliest"}))
	want["share.auto.offset.reset"] = "earliest"
	rejected := topic.Settings{"share.isolation.level": "read_uncommitted", "no.such.setting": "1"}
	requireCode(t, failure.BadRequest, log.SetGroupSettings(ctx, "configured", rejected))

	assert.EventuallyWithT(t, func(t *assert.CollectT) { // a broker may lag behind its controller
		all, err := log.GroupSettings(ctx)
		require.NoError(t, err)
		assert.Equal(t, want, all["configured"])
	}, 10*time.Second, time.Millisecond)
}
