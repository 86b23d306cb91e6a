package kafkaclient

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/fault"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// Apache Kafka takes the timestamp of a producer's last batch for the time of its last write. If
// that is older than producer.id.expiration.ms, a broker forgets the producer when it restarts, or
// at its next periodic check, and then stores a retry again. So before the client resends an old
// batch that may be stored, it looks for the batch in the log.

const (
	// oldBatchAge is the age from which a broker may forget a batch's producer. The default of
	// producer.id.expiration.ms is a day, but clients may not read the actual value.
	oldBatchAge = 15 * time.Minute
	// logEndMaxAge limits how much of other producers' output a search has to read.
	logEndMaxAge = 10 * time.Second
)

// areOld reports whether the broker may fail to recognize a retry of these records.
func (t *transport) areOld(records []record.Record) bool {
	cutoff := time.Now().Add(-oldBatchAge)
	return !t.isLogbook.Load() && !slices.ContainsFunc(records, func(r record.Record) bool {
		return r.Timestamp.IsZero() || r.Timestamp.After(cutoff) // zero becomes the current time
	})
}

// logEnds holds offsets that partitions have reached, and so lower bounds for their next batches.
type logEnds struct {
	mu  sync.Mutex
	all map[stream.Partition]logEnd
}

type logEnd struct {
	offset int64
	seen   time.Time
}

func (e *logEnds) get(p stream.Partition) logEnd {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.all[p]
}

func (e *logEnds) put(p stream.Partition, offset int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.all == nil {
		e.all = map[stream.Partition]logEnd{}
	}
	e.all[p] = logEnd{offset, time.Now()}
}

// refreshLogEnd makes t.ends current for a partition that is about to get an old batch.
func (t *transport) refreshLogEnd(ctx context.Context, p stream.Partition) error {
	if time.Since(t.ends.get(p).seen) < logEndMaxAge {
		return nil
	}
	offset, err := t.Offset(ctx, p, stream.HighWatermark, time.Time{})
	if err == nil {
		t.ends.put(p, offset)
	}
	return err
}

// A batchSearch looks for the earlier attempts of a batch. It is not safe for concurrent use.
type batchSearch struct {
	t         *transport
	partition stream.Partition
	producer  record.Producer
	next      int64 // no attempt is stored below this offset
}

const notFound = -1

func (t *transport) newBatchSearch(p stream.Partition, producer record.Producer) *batchSearch {
	return &batchSearch{t: t, partition: p, producer: producer, next: t.ends.get(p).offset}
}

// beforeRetry returns the offset of a stored attempt, or notFound. It fails only with an error that
// may pass. If the client may not read the topic, only afterRetry can tell that all is well.
func (s *batchSearch) beforeRetry(ctx context.Context) (int64, error) {
	end, err := s.t.offset(ctx, s.partition, stream.HighWatermark, time.Time{})
	found := int64(notFound)
	if err == nil {
		found, err = s.searchUpTo(ctx, end)
	}
	if isFinal(err) {
		return found, nil
	}
	return notFound, err
}

// afterRetry returns an error unless the retry that was stored at offset is the only copy. An
// earlier attempt may have been in flight, or not yet replicated, during beforeRetry.
func (s *batchSearch) afterRetry(ctx context.Context, offset int64) error {
	if offset < s.next {
		return unknownOutcome(s.partition, errors.New("the log was truncated during a retry"))
	}

	found, err := retry(ctx, s.t, func(ctx context.Context) (int64, error) { return s.searchUpTo(ctx, offset) })
	switch {
	case err != nil:
		return fault.Unavailable("kafkaclient: the outcome of the append to %s is unknown: its records are "+
			"stored at offset %d, and may also be stored before it, because Kafka can forget the producer "+
			"of old records and the log cannot be read: %v", s.partition, offset, err)
	case found != notFound:
		return fault.Unavailable("kafkaclient: the append to %s was stored twice, at offsets %d and %d, "+
			"because Kafka forgot the producer of its old records; do not send them again", s.partition, found, offset)
	}
	return nil
}

// searchUpTo returns the offset of an attempt that is stored below end, or notFound.
func (s *batchSearch) searchUpTo(ctx context.Context, end int64) (int64, error) {
	for s.next < end {
		data, err := s.fetch(ctx)
		if err != nil {
			return notFound, err
		}

		from := s.next
		for s.next < end {
			size, err := record.V2.FrameSize(data)
			if err != nil || size > len(data) {
				break // a response may end with a partial batch
			}
			f, err := record.V2.Parse(data[:size])
			if err != nil {
				return notFound, badRequest(err.Error())
			}
			data = data[size:]

			stored := record.Producer{ID: f.ProducerID, Epoch: f.ProducerEpoch, BaseSequence: f.BaseSequence}
			if stored == s.producer && f.BaseOffset >= from && f.BaseOffset < end {
				return f.BaseOffset, nil
			}
			s.next = max(s.next, f.NextOffset())
		}
		if s.next == from {
			return notFound, fault.Unavailable("the leader of %s returns nothing at offset %d", s.partition, from)
		}
	}
	return notFound, nil
}

// fetch returns the batches from s.next on, including those behind an open transaction.
func (s *batchSearch) fetch(ctx context.Context) ([]byte, error) {
	l, err := s.t.findLeader(ctx, s.partition)
	if err != nil {
		return nil, err
	}

	rp := kmsg.NewFetchRequestTopicPartition()
	rp.Partition, rp.FetchOffset, rp.PartitionMaxBytes = int32(s.partition.ID), s.next, maxRequestBytes
	q := kmsg.NewPtrFetchRequest()
	q.Topics = []kmsg.FetchRequestTopic{{
		Topic: s.partition.Topic, TopicID: l.topic, Partitions: []kmsg.FetchRequestTopicPartition{rp},
	}}
	r, err := q.RequestWith(ctx, s.t.c.Broker(int(l.broker)))
	if err == nil && (len(r.Topics) == 0 || len(r.Topics[0].Partitions) == 0) {
		err = errNoResult
	}
	if err == nil {
		err = kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		s.t.invalidateLeader(s.partition)
		return nil, convertError(err)
	}
	return r.Topics[0].Partitions[0].RecordBatches, nil
}
