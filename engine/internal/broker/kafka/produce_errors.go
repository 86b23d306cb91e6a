package kafka

import (
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/service"
)

var errSeveralBatches = errors.New("kafka: a produce request must contain exactly one batch per partition")

var errBaseOffset = errors.New("kafka: the base offset of a produced batch must be 0")

var errNoSequence = errors.New("kafka: batch has a producer ID but no sequence number")

var errInternalTopic = errors.New("kafka: cannot produce to an internal topic")

// abortableVersion is the first Produce version that supports the TRANSACTION_ABORTABLE error (KIP-890).
const abortableVersion = 11

// produceErrorCode returns the Kafka error code for err in a Produce response of the given version.
func produceErrorCode(err error, version int16) int16 {
	switch n := errorCode(err); {
	case errors.Is(err, errInvalidAcks):
		return kerr.InvalidRequiredAcks.Code
	case errors.Is(err, errNoTransactionalID):
		return kerr.TransactionalIDAuthorizationFailed.Code
	case errors.Is(err, errInternalTopic):
		return kerr.InvalidTopicException.Code
	case errors.Is(err, errSeveralBatches), errors.Is(err, errNoSequence), errors.Is(err, errBaseOffset), errors.Is(err, record.ErrIncomplete):
		return kerr.InvalidRecord.Code
	case n == kerr.InvalidTxnState.Code && version >= abortableVersion && !errors.Is(err, node.ErrOutsideTransaction):
		return kerr.TransactionAbortable.Code
	case n == kerr.InvalidRequest.Code:
		return kerr.InvalidTopicException.Code // Kafka returns this code for a write to an internal topic
	default:
		return n
	}
}

// rejectedByLog reports whether Apache Kafka raises this error during the log append, as opposed to request
// validation. For such errors the response includes the log start offset, which tells a producer whether retention
// deleted its earlier records.
func rejectedByLog(err error, number int16, frames []byte) bool {
	switch number {
	case kerr.InvalidTxnState.Code:
		return errors.Is(err, node.ErrOutsideTransaction)
	case kerr.InvalidRecord.Code:
		return !errors.Is(err, errSeveralBatches) && !errors.Is(err, record.ErrIncomplete) && len(frames) > 16 && frames[16] == magic
	case kerr.InvalidTimestamp.Code, kerr.OutOfOrderSequenceNumber.Code, kerr.DuplicateSequenceNumber.Code,
		kerr.InvalidProducerEpoch.Code, kerr.UnknownProducerID.Code, kerr.NotEnoughReplicas.Code:
		return true
	}
	return false
}

// magic is the only record batch version (magic byte) that Produce accepts. It is at byte 16 of a batch.
const magic = 2

// validateBatch rejects batches that no correct producer sends. frames is the encoded form of b.
func validateBatch(b *commitlog.Batch, frames []byte) error {
	if n := 12 + int64(binary.BigEndian.Uint32(frames[8:])); n < int64(len(frames)) {
		return errSeveralBatches
	}
	if binary.BigEndian.Uint64(frames) != 0 {
		return errBaseOffset
	}
	if p, ok := b.Producer(); ok && p.First < 0 {
		return errNoSequence
	}
	return nil
}

// recordErrors lists the individual records that caused a batch to be rejected (KIP-467).
func (c *conn) recordErrors(err error, frames []byte) (out []kmsg.ProduceResponseTopicPartitionErrorRecord) {
	late, _ := errors.AsType[*service.TimestampError](err)
	if !fault.Is[*service.KeylessError](err) && late == nil {
		return nil
	}
	refused := func(r record.Record) bool {
		if late == nil {
			return r.Key == nil
		}
		return r.Timestamp.Sub(c.f.svc.Now()).Abs() > late.Limit && r.Timestamp.After(c.f.svc.Now()) == late.Timestamp.After(c.f.svc.Now())
	}
	all, _ := record.ParseAll(record.V2, frames) // cannot fail: the batch was parsed before
	i := int32(0)
	for _, f := range all {
		records, _ := f.Records()
		for _, r := range records {
			if refused(r) {
				x := kmsg.NewProduceResponseTopicPartitionErrorRecord()
				x.RelativeOffset, x.ErrorMessage = i, errorMessage(err)
				out = append(out, x)
			}
			i++
		}
	}
	return out
}

var errTopicDenied = &failure.Error{Code: failure.Unauthorized, Message: "kafka: not authorized to write to the topic; add an ACL that allows it"}

var errTransactionalIDDenied = fault.New(failure.Unauthorized, fault.TransactionalIDAuthorizationFailed,
	"kafka: not authorized to use the transactional ID; add an ACL that allows it")

var errInvalidAcks = &failure.Error{Code: failure.BadRequest, Message: "kafka: acks must be 0, 1 or -1"}
