// Package idempotence numbers the batches of Logbook's own producers, so that a broker recognizes a retry (KIP-98).
// Package client and the simulator share it, and the Python client follows the same rules.
package idempotence

import (
	"errors"
	"math"

	"logbook/engine/failure"
	"logbook/engine/record"
)

// Sequence numbers the batches that one producer ID writes to one partition. It allows one batch in flight, so a
// failure never leaves the outcome of another batch in doubt. It is not safe for concurrent use.
type Sequence struct {
	newID func() int64
	next  record.Producer
	plain bool // the batch in flight has no producer ID
}

// New returns a Sequence that takes its producer IDs from newID, which must return random non-negative numbers. Brokers
// generate IDs the same way and keep no list of them, so choosing one needs neither a request nor a permission.
func New(newID func() int64) *Sequence {
	return &Sequence{newID: newID, next: record.Producer{ID: newID()}}
}

// Producer returns the header fields for the next batch and all its retries, or nil if it must be sent without them.
func (s *Sequence) Producer() *record.Producer {
	if s.plain {
		return nil
	}
	return new(s.next)
}

// Finish records the outcome of a batch of n records, after the caller has stopped retrying. It reports whether the
// batch must be sent again with new header fields, which happens at most twice.
func (s *Sequence) Finish(n int, err error) (resend bool) {
	switch {
	case s.plain:
		s.plain = false
		return false
	case err == nil:
		s.next.BaseSequence = int32((int64(s.next.BaseSequence) + int64(n)) & math.MaxInt32)
		return false
	}
	first := s.next.BaseSequence == 0
	s.BumpEpoch()
	s.plain = CannotDeduplicate(err)
	// A leader that had the batch would have acknowledged it as a duplicate, so sending it in a new epoch is safe.
	return s.plain || (!first && mayBeOutOfOrder(err))
}

// BumpEpoch restarts the sequence at 0 in a new epoch. After a failure, this keeps the next batch from being taken for a
// retry of the failed one, and keeps a delayed copy of the failed one from being stored after it.
func (s *Sequence) BumpEpoch() {
	s.next.Epoch, s.next.BaseSequence = s.next.Epoch+1, 0
	if s.next.Epoch == math.MaxInt16 {
		s.next = record.Producer{ID: s.newID()}
	}
}

// CannotDeduplicate reports whether err means that corruption keeps the leader from loading its producer state. Such a
// leader may still accept a batch without a producer ID.
func CannotDeduplicate(err error) bool {
	e, ok := errors.AsType[*failure.Error](err)
	return ok && e.Code == failure.Damaged
}

// mayBeOutOfOrder reports whether err may be the rejection of a sequence number, as by a new leader that lacks earlier
// batches.
func mayBeOutOfOrder(err error) bool {
	e, ok := errors.AsType[*failure.Error](err)
	return ok && e.Code == failure.BadRequest
}
