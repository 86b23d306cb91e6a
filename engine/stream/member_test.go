package stream_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// recordingTransport records statistics about requests.
type recordingTransport struct {
	stream.Transport
	mu      sync.Mutex
	fetched int           // largest MaxBytes of any fetch
	commits []int         // number of offsets in each commit
	asked   int           // number of offset lookups
	two     chan struct{} // closed when two offset lookups are in flight
}

func (n *recordingTransport) Fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	n.mu.Lock()
	n.fetched = max(n.fetched, q.MaxBytes)
	n.mu.Unlock()
	return n.Transport.Fetch(ctx, q)
}

func (n *recordingTransport) Offset(ctx context.Context, p stream.Partition, where stream.Where, at time.Time) (int64, error) {
	n.mu.Lock()
	n.asked++
	if n.asked == 2 {
		close(n.two)
	}
	n.mu.Unlock()
	select {
	case <-n.two:
		return n.Transport.Offset(ctx, p, where, at)
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func (n *recordingTransport) Commit(ctx context.Context, group string, m stream.Membership, at stream.Positions) error {
	n.mu.Lock()
	n.commits = append(n.commits, len(at.Offsets))
	n.mu.Unlock()
	return n.Transport.Commit(ctx, group, m, at)
}

// A member with many partitions looks up offsets concurrently, bounds its prefetch size and commits only changed
// offsets.
func TestAMemberWithManyPartitions(t *testing.T) {
	const n = 256
	log := openDirectory(t)
	flights, err := log.CreateTopic(t.Context(), "flights", n, nil)
	require.NoError(t, err)
	transport := &recordingTransport{Transport: log.Transport(), two: make(chan struct{})}
	c := stream.New(transport)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	m, err := c.JoinGroup(ctx, "g", stream.MemberOptions{Topics: []string{"flights"}})
	require.NoError(t, err)
	require.Len(t, m.Assignment(), n)
	require.NoError(t, m.Commit(ctx))

	_, err = flights.AppendTo(ctx, 7, record.Record{Value: []byte("a")})
	require.NoError(t, err)
	got, err := m.Fetch(ctx, 10)
	require.NoError(t, err)
	require.Len(t, got, 1)
	require.NoError(t, m.Commit(ctx))
	require.NoError(t, m.Commit(ctx))
	offset, _, err := c.Committed(ctx, "g", "flights", 7)
	require.NoError(t, err)
	assert.EqualValues(t, 1, offset)

	transport.mu.Lock()
	defer transport.mu.Unlock()
	assert.Equal(t, []int{n, 1, 1}, transport.commits, "offsets in each commit")
	assert.Equal(t, 64<<20/n, transport.fetched, "bytes of a fetch")
}

// A negative limit returns no records, as it does for a Consumer.
func TestFetchWithNegativeLimit(t *testing.T) {
	log := openDirectory(t)
	flights, err := log.CreateTopic(t.Context(), "flights", 1, nil)
	require.NoError(t, err)
	_, err = flights.Append(t.Context(), record.Record{Value: []byte("a")})
	require.NoError(t, err)
	m, err := log.JoinGroup(t.Context(), "g", stream.MemberOptions{Topics: []string{"flights"}})
	require.NoError(t, err)
	got, err := m.Fetch(t.Context(), -1)
	require.NoError(t, err)
	assert.Empty(t, got)
	got, err = m.Fetch(t.Context(), 1)
	require.NoError(t, err)
	assert.Len(t, got, 1)
}

// refusingTransport starts a rebalance and then refuses the rejoin with the error in refusal, while that is set.
type refusingTransport struct {
	stream.Transport
	refusal atomic.Pointer[failure.Error]
}

func (r *refusingTransport) Heartbeat(ctx context.Context, group string, m stream.Membership) error {
	if r.refusal.Load() != nil {
		return &failure.Error{Code: failure.Rejoin}
	}
	return r.Transport.Heartbeat(ctx, group, m)
}

func (r *refusingTransport) Join(ctx context.Context, group string, q stream.Join) (stream.Joined, error) {
	if err := r.refusal.Load(); err != nil {
		return stream.Joined{}, err
	}
	return r.Transport.Join(ctx, group, q)
}

// Fetch reports a refused rejoin, unless the cause is transient.
func TestFetchReportsARefusedRejoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := openDirectory(t)
		_, err := log.CreateTopic(t.Context(), "flights", 1, nil)
		require.NoError(t, err)
		transport := &refusingTransport{Transport: log.Transport()}
		c := stream.New(transport)
		defer c.Close()
		m, err := c.JoinGroup(t.Context(), "g", stream.MemberOptions{Topics: []string{"flights"}})
		require.NoError(t, err)
		for code, reported := range map[failure.Code]bool{failure.Unauthorized: true, failure.BadRequest: true, failure.Unavailable: false} {
			want := &failure.Error{Code: code, Message: "refused"}
			transport.refusal.Store(want)
			time.Sleep(4 * time.Second) // one heartbeat
			ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
			_, err = m.Fetch(ctx, 1)
			cancel()
			if reported {
				assert.ErrorIs(t, err, want)
			} else {
				assert.ErrorIs(t, err, context.DeadlineExceeded)
			}
		}
	})
}
