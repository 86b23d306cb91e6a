package kafka

import (
	"encoding/binary"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/service"
	"logbook/engine/topic"
)

// refusals keeps a producer's later batches from overtaking its first one.
//
// A partition lets an unknown producer start at any sequence number. So if an outage ended between
// its first two batches, the second would be stored, and librdkafka would report both as delivered
// (KAFKA-15591). Instead, the batches behind a refused one get the same error, as if the outage
// had lasted longer. A producer resends its oldest batch first, so any resent batch ends that.
type refusals struct {
	mu     sync.Mutex
	latest map[sequenceKey]refusal
}

// maxRefusals limits the sequences that a broker remembers, including those of closed connections.
// At the limit, it forgets them all.
const maxRefusals = 100_000

// maxBehind limits the batches that share one refusal, because their producer may have given up on
// the first and resend none. It is twice the number that may be in flight.
const maxBehind = 10

type refusal struct {
	number int32 // sequence number of the latest refused batch
	behind int32 // batches refused after the first
	err    error // why the first was refused
}

// sequenceKey identifies a run of sequence numbers on one connection. A broker may still be serving
// a connection that the producer has left, whose batches would make those on its new connection
// look resent.
type sequenceKey struct {
	connID    uint64
	producer  service.Producer
	partition service.Partition
}

// sequence is a batch's place in its producer's writes.
type sequence struct {
	key    sequenceKey
	number int32 // of the first record; negative if the batch needs no guard
}

// sequenceOf reads the unvalidated header of a batch, which can be refused before it is parsed.
func sequenceOf(connID uint64, q *kmsg.ProduceRequest, p service.Partition, frames []byte) sequence {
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

	producer := service.Producer{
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

// check returns the error of the refused batch that s would overtake, if there is one, and
// counts s as refused too.
func (r *refusals) check(s sequence) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	ahead, ok := r.latest[s.key]
	if !ok || s.number <= ahead.number || ahead.behind == maxBehind {
		delete(r.latest, s.key)
		return nil
	}

	r.latest[s.key] = refusal{number: s.number, behind: ahead.behind + 1, err: ahead.err}
	return ahead.err
}

// remember starts a refusal if an outage failed a producer's first batch, or if the coordinator
// could not verify a transaction's first batch. It ignores every other result.
func (r *refusals) remember(s sequence, err error) {
	first := s.number == 0 || (s.number > 0 && errors.Is(err, errTxnUnverified))
	if !first || !isOutage(err) {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	if _, ok := r.latest[s.key]; ok {
		return // err came from check, or from an earlier attempt
	}
	if r.latest == nil || len(r.latest) >= maxRefusals {
		r.latest = map[sequenceKey]refusal{}
	}
	r.latest[s.key] = refusal{number: s.number, err: err}
}

func (r *refusals) forget(key sequenceKey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.latest, key)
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
