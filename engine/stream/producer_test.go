package stream_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

func openInMemory(t *testing.T, disk *vfs.Mem) (*engine.Engine, *stream.TopicHandle) {
	t.Helper()
	e, err := engine.Open("data", engine.Options{FS: disk, Log: commitlog.Options{SegmentBytes: 4 << 20}})
	require.NoError(t, err)
	h, err := e.CreateTopic(t.Context(), "flights", 1, nil)
	require.NoError(t, err)
	return e, h
}

func count(t *testing.T, h *stream.TopicHandle) int {
	t.Helper()
	_, next, err := h.Offsets(t.Context(), 0)
	require.NoError(t, err)
	return int(next)
}

func TestLingerFillsBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, h := openInMemory(t, vfs.NewMem())
		p, err := e.Producer(t.Context(), "flights", stream.ProducerOptions{Linger: time.Second, BatchRecords: 5})
		require.NoError(t, err)
		var pending []*stream.Pending
		for i := range 3 {
			s, err := p.SendAsync(t.Context(), record.Record{Value: fmt.Appendf(nil, "%d", i)})
			require.NoError(t, err)
			pending = append(pending, s)
		}
		synctest.Wait()
		assert.Zero(t, count(t, h), "the records are still lingering")
		time.Sleep(2 * time.Second) // virtual time
		for i, s := range pending {
			at, err := s.Wait(t.Context())
			require.NoError(t, err)
			assert.Equal(t, int64(i), at.Offset)
		}
		assert.Equal(t, int64(1), p.Stats().Batches)
		for i := range 5 { // a full batch does not linger
			_, err := p.SendAsync(t.Context(), record.Record{Value: fmt.Appendf(nil, "%d", 3+i)})
			require.NoError(t, err)
		}
		synctest.Wait()
		assert.Equal(t, 8, count(t, h))
		assert.Equal(t, int64(2), p.Stats().Batches)
		_, err = p.SendAsync(t.Context(), record.Record{Value: []byte("8")})
		require.NoError(t, err)
		require.NoError(t, p.Flush(t.Context()))
		assert.Equal(t, 9, count(t, h), "flush does not wait for the linger")
		_, err = p.SendAsync(t.Context(), record.Record{Value: []byte("9")})
		require.NoError(t, err)
		require.NoError(t, p.Close())
		assert.Equal(t, 10, count(t, h), "Close does not wait for the linger")
		require.NoError(t, e.Close())
	})
}

func TestFullBufferBlocksSend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		e, _ := openInMemory(t, disk)
		gate := make(chan struct{})
		disk.After = func(op vfs.Op) {
			if op.Kind == vfs.OpSync {
				<-gate // stall fsync
			}
		}
		p, err := e.Producer(t.Context(), "flights", stream.ProducerOptions{BufferBytes: 2500})
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		sent := 0
		for ; ; sent++ {
			if _, err = p.SendAsync(ctx, record.Record{Value: make([]byte, 400)}); err != nil {
				break
			}
		}
		require.ErrorIs(t, err, context.DeadlineExceeded)
		assert.Equal(t, 5, sent)
		_, err = p.SendAsync(t.Context(), record.Record{Value: make([]byte, 3000)})
		require.ErrorContains(t, err, "does not fit the producer's buffer")
		close(gate)
		_, err = p.Send(t.Context(), record.Record{Value: make([]byte, 400)})
		require.NoError(t, err, "buffer space is released")
		require.NoError(t, e.Close())
	})
}

func TestBadRecordDoesNotFailItsBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _ := openInMemory(t, vfs.NewMem())
		p, err := e.Producer(t.Context(), "flights", stream.ProducerOptions{Linger: time.Second})
		require.NoError(t, err)
		var pending []*stream.Pending
		for i := range 3 {
			value := make([]byte, 10)
			if i == 1 {
				value = make([]byte, 2<<20)
			}
			s, err := p.SendAsync(t.Context(), record.Record{Value: value})
			require.NoError(t, err)
			pending = append(pending, s)
		}
		require.ErrorContains(t, p.Close(), "1 of the records")
		_, err = pending[1].Wait(t.Context())
		var large *commitlog.TooLargeError
		require.ErrorAs(t, err, &large)
		for i, want := range map[int]int64{0: 0, 2: 1} {
			at, err := pending[i].Wait(t.Context())
			require.NoError(t, err)
			assert.Equal(t, want, at.Offset)
		}
		require.NoError(t, e.Close())
	})
}

// unreachableTransport fails each write after ten seconds, like a transport that exhausts its retries.
type unreachableTransport struct{ stream.Transport }

func (unreachableTransport) Traits() stream.Traits { return stream.Traits{} }

func (unreachableTransport) Topics(context.Context, ...string) ([]stream.Topic, error) {
	return []stream.Topic{{Name: "flights", Partitions: 1, Partitioner: "murmur2"}}, nil
}

func (unreachableTransport) Produce(context.Context, stream.Partition, stream.Acks, []record.Record) (stream.Appended, error) {
	time.Sleep(10 * time.Second) // virtual time
	return stream.Appended{}, errors.New("no success in 10s")
}

// When no broker is reachable and one batch runs out of retries, the batches queued behind it fail too. Close
// therefore does not have to wait for each batch to time out in turn.
func TestQueuedBatchesFailTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stream.New(unreachableTransport{})
		p, err := c.Producer(t.Context(), "flights", stream.ProducerOptions{BatchRecords: 2})
		require.NoError(t, err)
		var pending []*stream.Pending
		for range 100 {
			one, err := p.SendAsync(t.Context(), record.Record{Value: []byte("x")})
			require.NoError(t, err)
			pending = append(pending, one)
		}
		began := time.Now()
		require.ErrorContains(t, p.Close(), "100 of the records")
		assert.LessOrEqual(t, time.Since(began), 20*time.Second)
		for _, one := range pending {
			_, err := one.Wait(t.Context())
			assert.ErrorContains(t, err, "no success")
		}
		assert.Equal(t, stream.ProducerStats{Sent: 100, Failed: 100}, p.Stats())
		require.NoError(t, c.Close())
	})
}

func TestCloseOmitsReportedFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stream.New(unreachableTransport{})
		var failed []string
		for _, callback := range []func(record.Record, error){nil, func(r record.Record, _ error) { failed = append(failed, string(r.Key)) }} {
			p, err := c.Producer(t.Context(), "flights", stream.ProducerOptions{Failed: callback})
			require.NoError(t, err)
			pending, err := p.SendAsync(t.Context(), record.Record{Key: []byte("k")})
			require.NoError(t, err)
			if callback == nil {
				time.Sleep(time.Minute)
				_, err = pending.Wait(t.Context())
				require.Error(t, err)
			}
			require.NoError(t, p.Close())
		}
		assert.Equal(t, []string{"k"}, failed)
	})
}

// If a send fails just as the deadline of Pending.Wait expires, either Wait or Flush reports the failure.
func TestFailureAtTheWaitDeadlineIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, err := stream.New(unreachableTransport{}).Producer(t.Context(), "flights", stream.ProducerOptions{})
		require.NoError(t, err)
		for range 2000 {
			pending, err := p.SendAsync(t.Context(), record.Record{})
			require.NoError(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			_, err = pending.Wait(ctx)
			cancel()
			require.ErrorContains(t, errors.Join(err, p.Flush(t.Context())), "no success")
		}
		require.NoError(t, p.Close())
	})
}
