package kafka

import (
	"encoding/binary"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// refusals tells a resent batch from a new one.
//
// A partition that does not know a producer cannot see whether a batch has overtaken a failed one,
// and librdkafka would report both as delivered (KAFKA-15591). But a producer resends its oldest
// unacknowledged batch first. So the partition refuses every batch above sequence number 0 until
// one is resent.
type refusals struct {
	mu     sync.Mutex
	latest map[sequenceKey]int32 // sequence number of the latest refused batch
}

// maxRefusals limits the sequences that a broker remembers, including those of closed connections.
// At the limit, it forgets them all, which costs their producers one more retry.
const maxRefusals = 100_000

// sequenceKey identifies a run of sequence numbers on one connection. A broker may still be serving
// a connection that the producer has left, whose batches would make those on its new connection
// look resent.
type sequenceKey struct {
	connID    coordinator.Connection
	producer  transaction.Producer
	partition service.Partition
}

// sequence is a batch's place in its producer's writes.
type sequence struct {
	key    sequenceKey
	number int32 // of the first record; negative if the batch needs no guard
}

// sequenceOf reads the unvalidated header of a batch, which can be refused before it is parsed.
func sequenceOf(
	connID coordinator.Connection, q *kmsg.ProduceRequest, p service.Partition, frames []byte,
) sequence {
	// Positions in the header of a v2 batch.
	const (
		atID     = 43
		atEpoch  = 51
		atNumber = 53
		end      = 57
	)

	none := sequence{number: -1}
	if len(frames) < end || len(p.Topic) > topic.MaxNameLength {
		return none // invalid, and an overlong name must not be kept in a key
	}
	if q.TransactionID != nil && q.Version >= produceTxnV2 {
		return none // the partition makes each such transaction start at 0
	}

	producer := transaction.Producer{
		ID:    int64(binary.BigEndian.Uint64(frames[atID:])),
		Epoch: int16(binary.BigEndian.Uint16(frames[atEpoch:])),
	}
	if producer.ID < 0 {
		return none
	}

	return sequence{
		key:    sequenceKey{connID: connID, producer: producer, partition: p},
		number: int32(binary.BigEndian.Uint32(frames[atNumber:])),
	}
}

// take returns the sequence number of the latest refused batch, if there is one, and forgets it.
func (r *refusals) take(key sequenceKey) (number int32, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	number, ok = r.latest[key]
	delete(r.latest, key)
	return number, ok
}

// remember notes a batch that its producer will send again. It ignores every other result.
func (r *refusals) remember(s sequence, err error) {
	if err == nil || s.number < 0 || !isOutage(err) {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	if r.latest == nil || len(r.latest) >= maxRefusals {
		r.latest = map[sequenceKey]int32{}
	}
	r.latest[s.key] = s.number
}

// isOutage reports whether err refuses a batch that its producer will send again.
func isOutage(err error) bool {
	switch errorCode(err) {
	case kerr.NotEnoughReplicas.Code, kerr.NotLeaderForPartition.Code, kerr.LeaderNotAvailable.Code,
		kerr.UnknownTopicOrPartition.Code, kerr.KafkaStorageError.Code:
		return true
	}
	return false
}
