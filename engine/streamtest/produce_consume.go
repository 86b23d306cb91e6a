package streamtest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/consumer"
	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

var baseTime = time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)

// createEvents creates a single-partition topic with n records, timestamped one minute apart.
func createEvents(t *testing.T, c *stream.Client, n int) *stream.TopicHandle {
	t.Helper()
	h, err := c.CreateTopic(t.Context(), "events", 1, nil)
	require.NoError(t, err)
	appendEvents(t, h, 0, n)
	return h
}

func appendEvents(t *testing.T, h *stream.TopicHandle, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		_, err := h.Append(t.Context(), record.Record{Timestamp: baseTime.Add(time.Duration(i) * time.Minute), Value: fmt.Appendf(nil, "%d", i)})
		require.NoError(t, err)
	}
}

func newConsumer(t *testing.T, c *stream.Client, reset stream.Reset) *stream.Consumer {
	t.Helper()
	r, err := c.Consumer(t.Context(), stream.ConsumerOptions{ID: "worker", Topic: "events", Reset: reset})
	require.NoError(t, err)
	return r
}

func joinValues(records []record.Record) string {
	var out []byte
	for _, r := range records {
		out = append(append(out, r.Value...), ' ')
	}
	return string(out)
}

func fetchValues(t *testing.T, c *stream.Consumer, max int) string {
	t.Helper()
	records, err := c.Fetch(t.Context(), max)
	require.NoError(t, err)
	return joinValues(records)
}

func (s *suite) topics(t *testing.T) {
	c := s.open(t)
	var e *failure.Error
	partitioner := topic.SHA256
	if !s.traits.Partitioners {
		_, err := c.CreateTopic(t.Context(), "flights", 3, partitioner)
		require.ErrorAs(t, err, &e)
		assert.Equal(t, failure.BadRequest, e.Code)
		partitioner = topic.Murmur2
	}
	h, err := c.CreateTopic(t.Context(), "flights", 3, partitioner)
	require.NoError(t, err)
	assert.Equal(t, []any{"flights", 3, partitioner}, []any{h.Name(), h.Partitions(), h.Partitioner()})
	_, err = c.CreateTopic(t.Context(), "flights", 3, nil)
	require.ErrorAs(t, err, &e)
	assert.Equal(t, failure.TopicExists, e.Code)
	for _, bad := range []int{0, -1, topic.MaxPartitions + 1} {
		_, err = c.CreateTopic(t.Context(), "wide", bad, nil)
		require.ErrorAs(t, err, &e)
		assert.Equal(t, failure.BadRequest, e.Code, "%d partitions", bad)
	}
	_, err = c.CreateTopic(t.Context(), "__groups", 1, nil)
	require.ErrorAs(t, err, &e)
	assert.Equal(t, failure.BadRequest, e.Code)
	_, err = c.Topic(t.Context(), "nothing")
	require.ErrorAs(t, err, &e)
	assert.Equal(t, failure.UnknownTopic, e.Code)
	names, err := c.Topics(t.Context())
	require.NoError(t, err)
	assert.Equal(t, []string{"flights"}, names)

	for i := range 4 { // records without a key are distributed round-robin
		at, err := h.Append(t.Context(), record.Record{Value: []byte("x")})
		require.NoError(t, err)
		assert.Equal(t, []any{i % 3, int64(i / 3)}, []any{at.Partition, at.Offset})
	}
	want := partitioner.Partition([]byte("DTW"), 3)
	at, err := h.Append(t.Context(), record.Record{
		Key: []byte("DTW"), Value: nil, Timestamp: baseTime, Headers: []record.Header{{Key: "h", Value: []byte{0xff}}},
	})
	require.NoError(t, err)
	assert.Equal(t, want, at.Partition)
	for r, err := range h.Records(t.Context(), want, at.Offset) {
		require.NoError(t, err)
		assert.Nil(t, r.Value)
		assert.Equal(t, []record.Header{{Key: "h", Value: []byte{0xff}}}, r.Headers)
		assert.True(t, baseTime.Equal(r.Timestamp))
	}
	_, err = h.AppendTo(t.Context(), 9, record.Record{})
	require.ErrorAs(t, err, &e)
	assert.Equal(t, failure.UnknownPartition, e.Code)
	large := make([]byte, 2<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large) // incompressible
	_, err = h.AppendTo(t.Context(), 0, record.Record{Value: large})
	require.ErrorAs(t, err, &e)
	assert.Equal(t, failure.TooLarge, e.Code)
}

func (s *suite) fetchProcessCommit(t *testing.T) {
	c := s.open(t)
	createEvents(t, c, 8)
	r := newConsumer(t, c, stream.ResetError)
	_, ok := r.Committed()
	assert.False(t, ok, "unset differs from 0")
	assert.Equal(t, "0 1 2 3 4 ", fetchValues(t, r, 5))
	assert.Equal(t, int64(5), r.Position())
	lag, err := r.Lag(t.Context())
	require.NoError(t, err)
	assert.Equal(t, int64(3), lag)
	_, ok = r.Committed()
	assert.False(t, ok, "there is no auto-commit")
	require.NoError(t, r.Commit(t.Context()))
	assert.Equal(t, "5 6 7 ", fetchValues(t, r, 100))
	assert.Equal(t, "", fetchValues(t, r, 100))

	// Simulate a crash after processing records 5 to 7 but before committing them.
	r = newConsumer(t, c, stream.ResetError)
	committed, ok := r.Committed()
	assert.True(t, ok)
	assert.Equal(t, int64(5), committed)
	assert.Equal(t, "5 6 7 ", fetchValues(t, r, 100), "at least once")
}

func (s *suite) seekMovesThePositionOnly(t *testing.T) {
	c := s.open(t)
	h := createEvents(t, c, 8)
	r := newConsumer(t, c, stream.ResetError)
	fetchValues(t, r, 6)
	require.NoError(t, r.Commit(t.Context()))
	require.NoError(t, r.SeekTo(2))
	assert.Equal(t, "2 3 ", fetchValues(t, r, 2))
	committed, _ := r.Committed()
	assert.Equal(t, int64(6), committed)
	var e *failure.Error
	require.ErrorAs(t, r.Commit(t.Context()), &e)
	assert.Equal(t, failure.Regression, e.Code)

	require.NoError(t, r.SeekTo(100), "beyond the end is allowed")
	assert.Equal(t, "", fetchValues(t, r, 10))
	require.ErrorAs(t, r.Commit(t.Context()), &e)
	assert.Equal(t, failure.BadRequest, e.Code)
	var negative *consumer.NegativeOffsetError
	require.ErrorAs(t, r.SeekTo(-1), &negative)
	require.NoError(t, r.SeekTo(9))
	appendEvents(t, h, 8, 11)
	assert.Equal(t, "9 10 ", fetchValues(t, r, 10), "reading resumes once the log reaches the position")
	require.NoError(t, r.SeekToStart(t.Context()))
	assert.Zero(t, r.Position())
	require.NoError(t, r.SeekToEnd(t.Context()))
	assert.Equal(t, int64(11), r.Position())
	require.NoError(t, r.SeekToTime(t.Context(), baseTime.Add(3*time.Minute+time.Second)))
	assert.Equal(t, "4 ", fetchValues(t, r, 1))
	for at, want := range map[time.Time]int64{time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC): 11, time.Date(1, 1, 1, 0, 0, 0, 0, time.UTC): 0} {
		require.NoError(t, r.SeekToTime(t.Context(), at))
		assert.Equal(t, want, r.Position(), "%v", at)
	}
}

func (s *suite) waitingForRecords(t *testing.T) {
	c := s.open(t)
	h := createEvents(t, c, 2)
	r := newConsumer(t, c, stream.ResetError)
	ctx, stop := context.WithCancel(t.Context())
	got := make(chan string)
	go func() {
		defer close(got)
		for rec, err := range r.Records(ctx) {
			if !assert.NoError(t, err) {
				return
			}
			got <- string(rec.Value)
		}
	}()
	for i := range 5 {
		assert.Equal(t, fmt.Sprint(i), <-got)
		if i >= 1 {
			appendEvents(t, h, i+1, i+2)
		}
	}
	assert.Equal(t, "5", <-got)
	stop()
	_, open := <-got
	assert.False(t, open, "cancellation ends the iteration")
	require.NoError(t, r.SeekToEnd(t.Context()))
	_, err := r.FetchWait(ctx, 1)
	require.ErrorIs(t, err, context.Canceled)
}

func (s *suite) partialBatches(t *testing.T) {
	c := s.open(t)
	h := createEvents(t, c, 0)
	batch := make([]record.Record, 10)
	for i := range batch {
		batch[i].Value = fmt.Appendf(nil, "%d", i)
	}
	_, err := h.AppendTo(t.Context(), 0, batch...)
	require.NoError(t, err)
	r := newConsumer(t, c, stream.ResetError)
	assert.Equal(t, "0 1 2 ", fetchValues(t, r, 3))
	require.NoError(t, r.Commit(t.Context()))
	assert.Equal(t, "3 4 ", fetchValues(t, r, 2))
	r = newConsumer(t, c, stream.ResetError)
	assert.Equal(t, "3 4 5 6 7 8 9 ", fetchValues(t, r, 100), "from the middle of a batch")

	// A member commits only the delivered records, even in the middle of a batch.
	m, err := c.JoinGroup(t.Context(), "workers", stream.MemberOptions{Topics: []string{"events"}})
	require.NoError(t, err)
	some, err := m.Fetch(t.Context(), 4)
	require.NoError(t, err)
	assert.Len(t, some, 4)
	require.NoError(t, m.Commit(t.Context()))
	offset, ok, err := c.Committed(t.Context(), "workers", "events", 0)
	require.NoError(t, err)
	assert.Equal(t, []any{int64(4), true}, []any{offset, ok})
	require.NoError(t, m.Close())
	g, err := c.DescribeGroup(t.Context(), "workers")
	require.NoError(t, err)
	assert.Equal(t, []stream.GroupOffset{{Partition: stream.Partition{Topic: "events"}, Offset: 4, HighWatermark: 10, Lag: 6}}, g.Offsets)
	require.NoError(t, c.SetOffsets(t.Context(), "workers", map[stream.Partition]int64{{Topic: "events"}: 1}), "a reset may go back")
	names, err := c.Groups(t.Context())
	require.NoError(t, err)
	assert.Equal(t, []string{"worker", "workers"}, names)
}

// cancelledJoin checks that a cancelled join leaves no member in the group.
func (s *suite) cancelledJoin(t *testing.T) {
	c := s.open(t)
	createEvents(t, c, 1)
	opt := stream.MemberOptions{Topics: []string{"events"}, SessionTimeout: 30 * time.Second}
	a, err := c.JoinGroup(t.Context(), "workers", opt)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond) // cancels the second member's join while it waits for the rebalance
	defer cancel()
	other := stream.New(c.Transport()) // a join through c would make the first member rejoin at once
	defer other.Close()
	_, err = other.JoinGroup(ctx, "workers", opt)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NoError(t, a.Close())
	require.Eventually(t, func() bool {
		g, err := c.DescribeGroup(t.Context(), "workers")
		// The group must be empty or gone. Kafka deletes a group that has no members and no offsets.
		var e *failure.Error
		return len(g.Members) == 0 && (err == nil || errors.As(err, &e) && e.Code == failure.BadRequest)
	}, 20*time.Second, 10*time.Millisecond)
}

// handlingTimeout checks that a stalled member loses its partitions and rejoins on its next Fetch.
func (s *suite) handlingTimeout(t *testing.T) {
	c := s.open(t)
	if !s.traits.ShortSessions {
		t.Skip("needs short session timeouts; the behavior does not depend on the transport")
	}
	createEvents(t, c, 4)
	opt := stream.MemberOptions{Topics: []string{"events"}, SessionTimeout: 300 * time.Millisecond, HandlingTimeout: 200 * time.Millisecond}
	hung, err := c.JoinGroup(t.Context(), "workers", opt)
	require.NoError(t, err)
	got, err := hung.Fetch(t.Context(), 1)
	require.NoError(t, err)
	require.Len(t, got, 1)
	require.Eventually(t, func() bool { return len(hung.Assignment()) == 0 }, 20*time.Second, time.Millisecond)
	other, err := c.JoinGroup(t.Context(), "workers", stream.MemberOptions{Topics: []string{"events"}})
	require.NoError(t, err)
	got, err = other.Fetch(t.Context(), 1)
	require.NoError(t, err)
	assert.Equal(t, "0", string(got[0].Value), "the uncommitted record is redelivered")
	require.NoError(t, other.Commit(t.Context()))
	var f *failure.Error
	require.ErrorAs(t, hung.Commit(t.Context()), &f)
	assert.Equal(t, failure.UnknownMember, f.Code)
	require.NoError(t, other.Close())
	got, err = hung.Fetch(t.Context(), 1)
	require.NoError(t, err)
	assert.Equal(t, "1", string(got[0].Value), "the member rejoined and resumed at the committed offset")
	require.NoError(t, hung.Close())
}

func (s *suite) externalOffsetStore(t *testing.T) {
	c := s.open(t)
	createEvents(t, c, 5)
	store := consumer.NewFileStore(nil, t.TempDir())
	open := func() *stream.Consumer {
		r, err := c.Consumer(t.Context(), stream.ConsumerOptions{ID: "worker", Topic: "events", Store: store})
		require.NoError(t, err)
		return r
	}
	r := open()
	fetchValues(t, r, 3)
	require.NoError(t, r.Commit(t.Context()))
	assert.Equal(t, "3 4 ", fetchValues(t, open(), 9))
	require.NoError(t, r.SeekTo(9))
	var beyond *consumer.CommitBeyondEndError
	require.ErrorAs(t, r.Commit(t.Context()), &beyond)
	require.NoError(t, r.Close())
	require.ErrorIs(t, r.Commit(t.Context()), stream.ErrClosed)
}

func (s *suite) manySenders(t *testing.T) {
	c := s.open(t)
	h, err := c.CreateTopic(t.Context(), "flights", 4, nil)
	require.NoError(t, err)
	var acknowledged sync.Map
	p, err := c.Producer(t.Context(), "flights", stream.ProducerOptions{
		BufferBytes: 20_000, Acknowledged: func(at stream.Appended, n int) { acknowledged.Store(at, n) },
	})
	require.NoError(t, err)
	var wg sync.WaitGroup
	for w := range 8 {
		wg.Go(func() {
			for i := range 50 {
				at, err := p.Send(t.Context(), record.Record{Key: fmt.Appendf(nil, "%d", w), Value: fmt.Appendf(nil, "%d/%d", w, i)})
				if !assert.NoError(t, err) {
					return
				}
				for rec, err := range h.Records(t.Context(), at.Partition, at.Offset) {
					assert.NoError(t, err)
					assert.Equal(t, fmt.Sprintf("%d/%d", w, i), string(rec.Value))
					break
				}
			}
		})
	}
	wg.Wait()
	require.NoError(t, p.Close())
	require.ErrorIs(t, p.Close(), stream.ErrClosed)
	total := 0
	acknowledged.Range(func(_, n any) bool { total += n.(int); return true })
	st := p.Stats()
	assert.Equal(t, []int64{400, 400, 0}, []int64{st.Sent, st.Acknowledged, st.Failed})
	assert.Equal(t, 400, total)
}

func (s *suite) partitionOrder(t *testing.T) {
	c := s.open(t)
	h, err := c.CreateTopic(t.Context(), "flights", 2, nil)
	require.NoError(t, err)
	p, err := c.Producer(t.Context(), "flights", stream.ProducerOptions{Linger: time.Millisecond, BatchRecords: 7})
	require.NoError(t, err)
	for i := range 500 {
		_, err := p.SendAsync(t.Context(), record.Record{Key: []byte("k"), Value: fmt.Appendf(nil, "%d", i)})
		require.NoError(t, err)
	}
	require.NoError(t, p.Close())
	i := 0
	for r, err := range h.Records(t.Context(), h.Partitioner().Partition([]byte("k"), 2), 0) {
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(i), string(r.Value))
		i++
	}
	require.Equal(t, 500, i)
}

// offsetReset checks each offset reset policy when the committed offset is below the log start offset. It covers
// standalone consumers and group members. The default policy must report an error instead of skipping records.
func (s *suite) offsetReset(t *testing.T) {
	for _, policy := range []stream.Reset{stream.ResetError, stream.ResetToEarliest, stream.ResetToLatest} {
		s.run(t, fmt.Sprint("reset ", int(policy)), func(t *testing.T) {
			c := s.open(t)
			createEvents(t, c, 20)
			r := newConsumer(t, c, stream.ResetError)
			fetchValues(t, r, 1)
			require.NoError(t, r.Commit(t.Context()))
			first, err := c.DeleteRecords(t.Context(), "events", 0, 10)
			require.NoError(t, err)
			require.EqualValues(t, 10, first)
			records, err := newConsumer(t, c, policy).Fetch(t.Context(), 2)
			member, merr := c.JoinGroup(t.Context(), "worker", stream.MemberOptions{Topics: []string{"events"}, Reset: policy})
			require.NoError(t, merr)
			timeout := time.Minute
			// ResetToLatest skips all records, so the fetch is expected to time out. Keep that wait short.
			if policy == stream.ResetToLatest {
				timeout = 300 * time.Millisecond
			}
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			delivered, merr := member.Fetch(ctx, 2)
			switch policy {
			case stream.ResetError:
				for _, err := range []error{err, merr} {
					var oor *stream.OutOfRangeError
					require.ErrorAs(t, err, &oor)
					assert.Equal(t, []int64{1, 10, 20}, []int64{oor.Position, oor.First, oor.After})
				}
				require.NoError(t, member.Seek(stream.Partition{Topic: "events"}, 15))
				delivered, err := member.Fetch(t.Context(), 2)
				require.NoError(t, err)
				assert.Equal(t, int64(15), delivered[0].Offset)
				var f *failure.Error
				require.ErrorAs(t, member.Seek(stream.Partition{Topic: "events", ID: 9}, 0), &f)
				assert.Equal(t, failure.BadRequest, f.Code)
			case stream.ResetToEarliest:
				require.NoError(t, err)
				assert.Equal(t, "10 11 ", joinValues(records))
				require.NoError(t, merr)
				assert.Equal(t, int64(10), delivered[0].Offset)
			case stream.ResetToLatest:
				require.NoError(t, err)
				assert.Empty(t, records)
				require.ErrorIs(t, merr, context.DeadlineExceeded)
			}
			require.NoError(t, member.Close())
		})
	}
}

// uncommittedLag checks that DescribeGroup covers partitions without a commit, with and without members.
func (s *suite) uncommittedLag(t *testing.T) {
	c, ctx := s.open(t), t.Context()
	createEvents(t, c, 1) // an unrelated topic, which must not count toward the lag
	h, err := c.CreateTopic(ctx, "orders", 2, nil)
	require.NoError(t, err)
	_, err = h.AppendTo(ctx, 1, make([]record.Record, 5)...)
	require.NoError(t, err)
	_, err = c.DeleteRecords(ctx, "orders", 1, 2)
	require.NoError(t, err)
	want := []stream.GroupOffset{
		{Partition: stream.Partition{Topic: "orders"}, Offset: -1},
		{Partition: stream.Partition{Topic: "orders", ID: 1}, Offset: -1, HighWatermark: 5, Lag: 3},
	}
	_, err = c.JoinGroup(ctx, "active", stream.MemberOptions{Topics: []string{"orders"}})
	require.NoError(t, err)
	require.NoError(t, c.SetOffsets(ctx, "stopped", map[stream.Partition]int64{want[0].Partition: 0}))
	for commits, name := range []string{"active", "stopped"} {
		g, err := c.DescribeGroup(ctx, name)
		require.NoError(t, err)
		assert.Len(t, g.Offsets, commits, name)
		assert.Equal(t, want[commits:], g.Uncommitted, name)
	}
}
