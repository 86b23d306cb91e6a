package streamtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// openWithTimeout returns a client and a context with a timeout.
func (s *suite) openWithTimeout(t *testing.T) (*stream.Client, context.Context) {
	c := s.open(t)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	return c, ctx
}

func requireCode(t *testing.T, want failure.Code, err error) {
	t.Helper()
	var e *failure.Error
	require.ErrorAs(t, err, &e)
	require.Equal(t, want, e.Code, "%v", err)
}

func (s *suite) administration(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	for typed, stored := range map[string]string{"1d": "86400000", "-1": "-1"} { // the first iteration creates the topic, and the second alters it
		h, err := c.EnsureTopic(ctx, stream.Topic{Name: "events", Partitions: 2, Settings: topic.Settings{"retention.ms": typed}})
		require.NoError(t, err)
		assert.Equal(t, topic.Settings{"retention.ms": stored}, h.Settings())
	}
	change := stream.TopicChange{Partitions: 2, Set: topic.Settings{"retention.bytes": "1MiB"}, Unset: []string{"retention.ms"}}
	require.NoError(t, c.AlterTopic(ctx, "events", change))
	config, err := c.TopicConfig(ctx, "events")
	require.NoError(t, err)
	assert.Equal(t, topic.Settings{"retention.bytes": "1048576"}, config.Overrides)
	assert.Equal(t, "delete", config.Effective["cleanup.policy"])
	requireCode(t, failure.BadRequest, c.AlterTopic(ctx, "events", stream.TopicChange{Partitions: 1}))
	requireCode(t, failure.BadRequest, c.AlterTopic(ctx, "events", stream.TopicChange{Set: topic.Settings{"retention.ms": "soon"}}))

	m, err := c.JoinGroup(ctx, "workers", stream.MemberOptions{Topics: []string{"events"}})
	require.NoError(t, err)
	require.NoError(t, m.Commit(ctx))
	requireCode(t, failure.BadRequest, c.DeleteGroup(ctx, "workers"))
	require.NoError(t, m.Close())
	require.NoError(t, c.DeleteGroup(ctx, "workers"))
	requireCode(t, failure.BadRequest, c.DeleteGroup(ctx, "workers"))
	require.NoError(t, c.DeleteTopic(ctx, "events"))
	names, err := c.Topics(ctx)
	require.NoError(t, err)
	assert.Empty(t, names)
}

func (s *suite) addedPartitions(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	h := createEvents(t, c, 0)
	p, err := c.Producer(ctx, "events", stream.ProducerOptions{})
	require.NoError(t, err)
	var assigned []stream.Partition
	opt := stream.MemberOptions{Topics: []string{"events"}, SessionTimeout: 6 * time.Second}
	if s.traits.ShortSessions {
		opt.SessionTimeout = 600 * time.Millisecond
	}
	opt.Assigned = func(_ context.Context, ps []stream.Partition) error { assigned = append(assigned, ps...); return nil }
	m, err := c.JoinGroup(ctx, "workers", opt)
	require.NoError(t, err)
	require.NoError(t, c.AlterTopic(ctx, "events", stream.TopicChange{Partitions: 3}))
	unread := map[string]bool{}
	for i, send := range []func(context.Context, record.Record) (stream.Appended, error){h.Append, p.Send} {
		for j := range 6 {
			key := fmt.Append(nil, i, j)
			at, err := send(ctx, record.Record{Key: key})
			require.NoError(t, err)
			assert.Equal(t, topic.Murmur2.Partition(key, 3), at.Partition)
			unread[string(key)] = true
		}
	}
	for len(unread) > 0 {
		records, err := m.Fetch(ctx, 1)
		require.NoError(t, err)
		assert.Contains(t, assigned, stream.Partition{Topic: "events", ID: records[0].Partition})
		delete(unread, string(records[0].Key))
	}
}

// recreatedTopic checks that readers restart at the beginning of a recreated topic, whether it is shorter or longer
// than the old one.
func (s *suite) recreatedTopic(t *testing.T) {
	c, ctx := s.openWithTimeout(t)
	h := createEvents(t, c, 0)
	r := newConsumer(t, c, stream.ResetError)
	revoked := 0
	m, err := c.JoinGroup(ctx, "workers", stream.MemberOptions{Topics: []string{"events"}, Revoked: func([]stream.Partition) { revoked++ }})
	require.NoError(t, err)
	for round, n := range []int{3, 1, 4} {
		if round > 0 {
			require.NoError(t, c.DeleteTopic(ctx, "events"))
			createEvents(t, c, 0)
		}
		appendEvents(t, h, 10*round, 10*round+n)
		for i := range n {
			records, err := r.FetchWait(ctx, 1)
			require.NoError(t, err)
			require.Equal(t, fmt.Sprint(10*round+i), string(records[0].Value))
			delivered, err := m.Fetch(ctx, 1)
			// Retry on UnknownTopic, which the member gets if it fetched while the topic was deleted.
			for err != nil {
				requireCode(t, failure.UnknownTopic, err)
				delivered, err = m.Fetch(ctx, 1)
			}
			require.Equal(t, records[0].Value, delivered[0].Value)
		}
		assert.GreaterOrEqual(t, revoked, round)
		require.NoError(t, r.Commit(ctx))
	}
}

func (s *suite) follow(t *testing.T) {
	c := s.open(t)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	h, err := c.CreateTopic(ctx, "events", 3, nil)
	require.NoError(t, err)
	for i := range 4 { // write to partitions 0 and 1, and leave partition 2 empty
		_, err := h.AppendTo(ctx, i%2, record.Record{Value: fmt.Append(nil, i)})
		require.NoError(t, err)
	}
	_, err = c.DeleteRecords(ctx, "events", 0, 1)
	require.NoError(t, err)
	var seen []string
	for r, err := range h.Follow(ctx, func() {
		assert.ElementsMatch(t, []string{"1", "2", "3"}, seen)
		_, err := h.AppendTo(ctx, 2, record.Record{Value: []byte("live")})
		require.NoError(t, err)
	}) {
		require.NoError(t, err)
		seen = append(seen, string(r.Value))
		if r.Partition == 2 {
			break
		}
	}
	assert.ElementsMatch(t, []string{"1", "2", "3", "live"}, seen)
}

// asynchronousFailure checks that the producer reports a rejected record even if nobody waits for its result, and that
// the other records of the batch are stored exactly once.
func (s *suite) asynchronousFailure(t *testing.T) {
	c := s.open(t)
	createEvents(t, c, 0)
	p, err := c.Producer(t.Context(), "events", stream.ProducerOptions{Linger: time.Hour, BatchBytes: 8 << 20})
	require.NoError(t, err)
	large := make([]byte, 2<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large) // incompressible
	for _, value := range [][]byte{[]byte("a"), large, []byte("b")} {
		_, err := p.SendAsync(t.Context(), record.Record{Value: value})
		require.NoError(t, err)
	}
	requireCode(t, failure.TooLarge, p.Flush(t.Context()))
	require.NoError(t, p.Close(), "a failure is reported once")
	assert.Equal(t, "a b ", fetchValues(t, newConsumer(t, c, stream.ResetError), 10))
}
