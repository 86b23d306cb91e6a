package service_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/broker/admission"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

// A fetch from many partitions completes as soon as one of them has a record.
func TestFetchWaitsForAnyOfManyPartitions(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 50, 1)
	var q service.Fetch
	for i := range 50 {
		q.Partitions = append(q.Partitions, service.FetchPartition{Partition: service.Partition{Topic: "flights", ID: i}, MaxBytes: 1 << 20})
	}
	q.MaxWait = 10 * time.Second
	began := b.now
	for _, f := range b.fetch(1, q) {
		require.Empty(t, values(t, f), "no records were produced")
	}
	assert.Equal(t, 10*time.Second, b.now.Sub(began))

	var got reply[[]service.Fetched]
	b.all[1].Fetch(q, func(f []service.Fetched) { got.set(f, nil) })
	b.runUntil("the fetch is waiting", func() bool { return len(b.queue) == 0 })
	require.Zero(t, got.done)
	began = b.now
	_, err := b.produce(1, service.Partition{Topic: "flights", ID: 33}, "x")
	require.NoError(t, err)
	b.runUntil("a response", func() bool { return got.done > 0 })
	assert.Less(t, b.now.Sub(began), time.Second)
	assert.Equal(t, []string{"x"}, values(t, got.value[33]))
	assert.Empty(t, values(t, got.value[32]))

	cancel := b.all[1].Fetch(service.Fetch{Partitions: q.Partitions[:1], MaxWait: time.Minute}, func(f []service.Fetched) { got.set(f, nil) })
	began = b.now
	cancel()
	b.runUntil("a response", func() bool { return got.done > 1 })
	assert.Zero(t, b.now.Sub(began), "cancel completes the fetch immediately")
}

func TestFetchOfCorruptBatchFailsOverAndRepairs(t *testing.T) {
	b := startWithFailover(t, quorum)
	b.createTopic("flights", 1, 3)
	old := b.awaitLeader(flights, 1, 2, 3)
	b.write(old, flights, "a")
	require.Equal(t, []string{"a"}, b.read(flights))
	b.corrupt(old, flights)
	f := b.fetch(old, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, MaxBytes: 1 << 20}}})[0]
	require.Equal(t, failure.Unavailable, requireFailure(t, f.Err).Code, "the consumer retries")
	b.runUntil("another replica leads", func() bool { return b.leader(old, flights) != old })
	b.awaitRepair(old)
	b.awaitLeader(flights, 1, 2, 3)
	assert.Equal(t, []string{"a"}, b.read(flights))
}

func TestZeroCopyFetchNamesAbortedTransactions(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("zero-copy fetches need Linux")
	}
	dir := t.TempDir()
	b := start(t, 1, func(c *service.Config) { c.Data, c.Log.FS = dir, vfs.OS })
	b.createTopic("flights", 1, 1)
	require.NoError(t, b.close(1))
	l, err := commitlog.Open(filepath.Join(dir, "topics/flights/partition-000000"), commitlog.Options{})
	require.NoError(t, err)
	data, err := commitlog.NewBatch(nil, []record.Record{{Timestamp: b.now}},
		record.Encoding{Transactional: true, Producer: &record.Producer{ID: 7}}, commitlog.Limits{})
	require.NoError(t, err)
	abort, err := commitlog.NewMarker(record.Marker{ProducerID: 7}, b.now)
	require.NoError(t, err)
	for _, batch := range []*commitlog.Batch{data, abort} {
		pending, err := l.Begin(batch)
		require.NoError(t, err)
		_, err = pending.Wait()
		require.NoError(t, err)
	}
	require.NoError(t, l.Close())
	b.open(1)
	b.advance(time.Second)
	// Fetch twice to cover both read paths. After a restart, the first fetch reads the batches into memory to verify
	// their checksums, so only the second can be zero-copy.
	for _, zeroCopy := range []bool{false, true} {
		f := b.fetch(1, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, MaxBytes: 1 << 20, Committed: true, InPlace: 1}}})[0]
		require.NoError(t, f.Err)
		assert.Equal(t, zeroCopy, f.Unread() > 0)
		assert.Equal(t, []commitlog.Transaction{{ProducerID: 7, Last: 1, Aborted: true}}, f.Aborted)
		f.Free()
	}
}

// Apache Kafka's compaction can remove a log's last records without leaving an empty batch.
func TestFetchMovesPastATrailingGap(t *testing.T) {
	dir := t.TempDir()
	b := start(t, 1, func(c *service.Config) { c.Data, c.Log.FS = dir, vfs.OS })
	b.createTopic("flights", 1, 1)
	require.NoError(t, b.close(1))
	log := filepath.Join(dir, "topics/flights/partition-000000")
	batch, err := record.V2.AppendFrames(nil, []record.Record{{Timestamp: b.now}}, record.Encoding{})
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(log))
	require.NoError(t, os.CopyFS(log, fstest.MapFS{"00000000000000000000.log": {Data: batch}, "00000000000000000002.log": {}}))
	require.NoError(t, commitlog.Adopt(vfs.OS, log, 0, 0))
	b.open(1)
	b.advance(time.Second)
	f := b.fetch(1, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, Offset: 1, MaxBytes: 1 << 20, Committed: true}}})[0]
	require.NoError(t, f.Err)
	assert.Empty(t, f.Frames)
	assert.EqualValues(t, 2, f.Next)
}

// Records that a fetch had no memory for are not a trailing gap.
func TestFetchWithoutMemorySkipsNothing(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	b.write(1, flights, "a")

	available := b.now.Add(100 * time.Millisecond)
	f := b.fetch(1, service.Fetch{
		Partitions: []service.FetchPartition{{Partition: flights, MaxBytes: 1 << 20, Committed: true}},
		Reserve: func(n int64) int64 {
			if b.now.Before(available) {
				return 0
			}
			return n
		},
		Release: func(int64) {},
	})[0]
	assert.Equal(t, []string{"a"}, values(t, f))
	assert.EqualValues(t, 1, f.Next)
}

func TestOnlyTheFirstBatchMayExceedTheResponseLimit(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 4, 1)
	var q service.Fetch
	for id, batches := range []int{0, 2, 1, 1} {
		p := service.Partition{Topic: "flights", ID: id}
		for range batches {
			b.write(1, p, strings.Repeat("x", 900)) // a batch of almost 1,000 bytes
		}
		q.Partitions = append(q.Partitions, service.FetchPartition{Partition: p, MaxBytes: 1 << 20})
	}
	for limit, want := range map[int][]int64{1: {0, 1, 0, 0}, 1500: {0, 1, 0, 0}, 2500: {0, 2, 0, 0}, 3500: {0, 2, 1, 0}, 4500: {0, 2, 1, 1}} {
		var reserved int64
		q.Reserve, q.Release = func(n int64) int64 { reserved += n; return n }, func(n int64) { reserved -= n }
		q.MaxBytes, q.MinBytes, q.MaxWait = limit, min(limit, 3500), time.Minute
		began := b.now
		for i, f := range b.fetch(1, q) {
			assert.Len(t, values(t, f), int(want[i]), "limit %d, partition %d", limit, i)
			assert.Equal(t, want[i], f.Next, "limit %d, partition %d", limit, i)
			assert.Equal(t, i > 0, f.PartitionState.HighWatermark > 0)
			reserved -= int64(len(f.Frames))
		}
		assert.Zero(t, reserved, "only the returned batches hold memory")
		assert.Less(t, b.now.Sub(began), time.Second, "a full response does not wait for MinBytes")
	}
}

// Records that a waiting fetch cannot take must not keep waking it.
func TestWaitingFetchDoesNotSpin(t *testing.T) {
	for name, limit := range map[string]struct{ partition, memory int }{
		"partition limit": {partition: 1, memory: 1 << 20},
		"no more memory":  {partition: 1 << 20, memory: 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t, 1, nil)
			b.createTopic("flights", 2, 1)
			b.write(1, flights, "a")
			b.write(1, flights, "b")

			reserve, release := admission.NewMemory(int64(limit.memory)).Reserver(1)
			q := service.Fetch{MinBytes: 10_000, MaxWait: time.Second, Release: release}
			q.Partitions = []service.FetchPartition{
				{Partition: flights, MaxBytes: limit.partition},
				{Partition: service.Partition{Topic: "flights", ID: 1}, MaxBytes: limit.partition},
			}

			var reads int
			var cancel func()
			q.Reserve = func(n int64) int64 {
				reads++
				if reads == 100 {
					cancel() // the clock stands still during a busy loop
				}
				return reserve(n)
			}

			var got []service.Fetched
			cancel = b.all[1].Fetch(q, func(f []service.Fetched) { got = f })
			b.runUntil("a response", func() bool { return got != nil })
			assert.Equal(t, []string{"a"}, values(t, got[0]))
			assert.Less(t, reads, 10)
		})
	}
}
