package service_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/share"
	"logbook/engine/record"
	"logbook/engine/service"
)

// rewindWorkers moves the share group "workers" to offset 0.
func (b *brokers) rewindWorkers(partitions ...service.Partition) {
	offsets := map[service.Partition]int64{}
	for _, p := range partitions {
		offsets[p] = 0
	}

	b.awaitCoordinator()
	err := b.awaitErr("a rewind", func(done func(error)) {
		b.all[1].Coordinator().SetShared("workers", offsets, done)
	})
	require.NoError(b.t, err)
}

// work runs one fetch of the share group "workers", and accepts and counts its records.
func (b *brokers) work(q service.ShareFetch) (records int64) {
	q.Group = "workers"
	q.Member = "m"
	q.MaxBytes = 50 << 20
	got, _ := await(b, "records", func(done func([]service.ShareFetchResult, error)) {
		b.all[1].FetchShare(q, func(all []service.ShareFetchResult) { done(all, nil) })
	})

	for _, r := range got {
		require.NoError(b.t, r.Err)
		var acks []share.Ack
		for _, a := range r.Acquired {
			acks = append(acks, share.Ack{Range: a.Range, Outcomes: []share.Outcome{share.Accept}})
			records += a.Last - a.First + 1
		}

		err := b.awaitErr("an acknowledgement", func(done func(error)) {
			b.all[1].Acknowledge(q.Group, q.Member, r.Partition, acks, done)
		})
		require.NoError(b.t, err)
	}
	return records
}

// The stored state has a size limit, so it must not list the markers of the whole backlog.
func TestShareFetchDrainsABacklogOfTransactions(t *testing.T) {
	const transactions = 25_000
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	require.NoError(t, b.close(1))

	l, err := commitlog.Open("data/topics/flights/partition-000000", commitlog.Options{FS: b.disks[1]})
	require.NoError(t, err)
	for i := range int32(transactions) {
		enc := record.Encoding{Transactional: true, Producer: &record.Producer{ID: 7, BaseSequence: i}}
		data, err := commitlog.NewBatch(nil, []record.Record{{Timestamp: b.now}}, enc, commitlog.Limits{})
		require.NoError(t, err)
		commit, err := commitlog.NewMarker(record.Marker{ProducerID: 7, Commit: true}, b.now)
		require.NoError(t, err)

		for _, batch := range []*commitlog.Batch{data, commit} {
			pending, err := l.Begin(batch)
			require.NoError(t, err)
			_, err = pending.Wait()
			require.NoError(t, err)
		}
	}
	require.NoError(t, l.Close())

	b.open(1)
	b.advance(time.Second)
	b.rewindWorkers(flights)

	q := service.ShareFetch{Partitions: []service.Partition{flights}, Limit: 500}
	for range transactions / q.Limit {
		require.Equal(t, q.Limit, b.work(q))

		stored, err := await(b, "the state", func(done func(map[service.Partition]coordinator.OffsetAndMetadata, error)) {
			b.all[1].Coordinator().CommittedWithMetadata("workers", done)
		})
		require.NoError(t, err)
		require.Contains(t, stored, flights)
		require.Less(t, len(stored[flights].Note.Deliveries), 100)
	}
	assert.Zero(t, b.work(q))
}

func TestShareFetchLimitsEachRead(t *testing.T) {
	b := start(t, 1, func(c *service.Config) { c.Log.SegmentBytes = 4 << 20 })
	b.createTopic("flights", 1, 1)
	for range 3 {
		b.write(1, flights, strings.Repeat("x", 400<<10))
	}
	b.rewindWorkers(flights)

	q := service.ShareFetch{Partitions: []service.Partition{flights}, Limit: 500}
	assert.EqualValues(t, 2, b.work(q))
	assert.EqualValues(t, 1, b.work(q))
}

// A new session sees a rewind, also in the partitions that its first fetch does not reach.
func TestFreshShareFetchReloadsEveryPartition(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 2, 1)
	both := []service.Partition{flights, {Topic: "flights", ID: 1}}
	for _, p := range both {
		b.write(1, p, "a")
	}

	for range 2 {
		b.rewindWorkers(both...)
		assert.EqualValues(t, 1, b.work(service.ShareFetch{Partitions: both, Limit: 1, Fresh: true}))
		assert.EqualValues(t, 1, b.work(service.ShareFetch{Partitions: both, Limit: 1}))
	}
}
