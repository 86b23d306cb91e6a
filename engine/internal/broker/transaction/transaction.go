package transaction

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/topic"
)

// Partition names a partition of a topic.
type Partition = topic.Partition

// State is the state of a transaction.
type State string

// Transaction states, named as in Kafka.
const (
	Empty          State = "Empty" // no transaction has started in this epoch
	Ongoing        State = "Ongoing"
	PrepareCommit  State = "PrepareCommit" // the outcome is final, and markers are being written
	PrepareAbort   State = "PrepareAbort"
	CompleteCommit State = "CompleteCommit"
	CompleteAbort  State = "CompleteAbort"
)

var (
	// ErrBusy means that the previous transaction is still completing (CONCURRENT_TRANSACTIONS). Retry shortly.
	ErrBusy = fault.New(failure.Unavailable, fault.ConcurrentTransactions, "transaction: the producer's previous transaction is still completing; try again")
	// ErrFenced means that a newer producer has the same transactional id, or that the transaction timed out.
	ErrFenced = fault.New(failure.Fenced, fault.ProducerFenced,
		"transaction: the producer is fenced: another producer uses its transactional id, or its transaction timed out")
	// ErrUnknownProducer means that the transactional id is not mapped to this producer id.
	ErrUnknownProducer = fault.New(failure.BadRequest, fault.InvalidProducerIDMapping, "transaction: the transactional id does not belong to this producer id")
	// ErrState means that the request is invalid in the current state (INVALID_TXN_STATE).
	ErrState = fault.New(failure.BadRequest, fault.InvalidTxnState, "transaction: the request is not valid in the transaction's current state")
)

// TimeoutError reports a transaction timeout that is out of bounds.
type TimeoutError struct{ Wanted, Most time.Duration }

func (e *TimeoutError) Error() string {
	return fmt.Sprintf("transaction: invalid timeout %v: must be more than 0 and at most %v", e.Wanted, e.Most)
}

func (*TimeoutError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.InvalidTransactionTimeout
}

// Producer is a producer id and epoch.
type Producer struct {
	ID    int64 `json:"id"`
	Epoch int16 `json:"epoch"`
}

// Nobody is the id and epoch (-1, -1) of a producer that has not been assigned any yet.
var Nobody = Producer{ID: -1, Epoch: -1}

// Transaction is the current or most recent transaction of a transactional id.
type Transaction struct {
	Producer   Producer      `json:"producer"`
	Before     Producer      `json:"before"` // id and epoch before the last bump, to recognize retries
	State      State         `json:"state"`
	Number     int64         `json:"number"` // increases with each transaction
	Timeout    time.Duration `json:"timeout_ns"`
	Partitions []Partition   `json:"partitions,omitempty"` // sorted
	Groups     []string      `json:"groups,omitempty"`     // groups with offsets in the transaction, sorted
	Began      time.Time     `json:"began,omitzero"`
	Changed    time.Time     `json:"changed"`
}

// Add adds partitions and consumer groups to the producer's transaction, starting one if none is open. Adding them
// again is harmless.
//
// Errors: ErrUnknownProducer, ErrFenced, ErrBusy.
func (t Transaction) Add(now time.Time, p Producer, partitions []Partition, groups ...string) (next Transaction, err error) {
	if err := t.checkProducer(p); err != nil {
		return t, err
	}
	if t.State == PrepareCommit || t.State == PrepareAbort {
		return t, ErrBusy
	}
	next = t
	if t.State != Ongoing {
		next.State, next.Number, next.Began, next.Partitions, next.Groups = Ongoing, t.Number+1, now, nil, nil
	}
	next.Partitions = union(next.Partitions, partitions, Partition.Compare)
	next.Groups = union(next.Groups, groups, cmp.Compare[string])
	next.Changed = now
	return next, nil
}

// union returns the sorted union of two slices. It returns the first slice itself if the second adds nothing.
func union[T comparable](all, more []T, compare func(a, b T) int) []T {
	missing := slices.DeleteFunc(slices.Clone(more), func(x T) bool { return slices.Contains(all, x) })
	if len(missing) == 0 {
		return all
	}
	out := slices.Concat(all, missing)
	slices.SortFunc(out, compare)
	return slices.Compact(out)
}

// Changes reports whether the given state differs from t in a way that must be persisted.
func (t Transaction) Changes(next Transaction) bool {
	return t.State != next.State || t.Producer != next.Producer || len(t.Partitions) != len(next.Partitions) ||
		len(t.Groups) != len(next.Groups) || t.Number != next.Number || t.Timeout != next.Timeout
}

// End commits or aborts the producer's transaction. A retry after completion returns t unchanged.
//
// Errors: ErrUnknownProducer, ErrFenced, ErrBusy (markers are still being written), ErrState.
func (t Transaction) End(now time.Time, p Producer, commit bool) (next Transaction, err error) {
	if err := t.checkProducer(p); err != nil {
		return t, err
	}
	prepare, complete := PrepareAbort, CompleteAbort
	if commit {
		prepare, complete = PrepareCommit, CompleteCommit
	}
	switch t.State {
	case complete:
		return t, nil
	case prepare:
		return t, ErrBusy
	case Ongoing:
		next = t
		next.State, next.Changed = prepare, now
		return next, nil
	}
	return t, ErrState
}

// Ending reports whether the transaction's commit or abort has been decided and its markers are still being written.
func (t Transaction) Ending() bool { return t.State == PrepareCommit || t.State == PrepareAbort }

// Finish completes a prepared transaction. Call it when every partition and group has its marker.
func (t Transaction) Finish(now time.Time) Transaction {
	switch t.State {
	case PrepareCommit:
		t.State = CompleteCommit
	case PrepareAbort:
		t.State = CompleteAbort
	default:
		return t
	}
	t.Partitions, t.Groups, t.Changed = nil, nil, now
	return t
}

// Deadline returns when the open transaction times out, or the zero time if none is open.
func (t Transaction) Deadline() time.Time {
	if t.State != Ongoing {
		return time.Time{}
	}
	return t.Began.Add(t.Timeout)
}

// Expire aborts the transaction if it has timed out. The producer can recover with Init.
func (t Transaction) Expire(now time.Time) Transaction {
	if at := t.Deadline(); at.IsZero() || now.Before(at) {
		return t
	}
	return t.abort(now)
}

// Covers checks that the partition is part of the producer's open transaction.
//
// Errors: ErrUnknownProducer, ErrFenced, ErrBusy, ErrState.
func (t Transaction) Covers(p Producer, partition Partition) error {
	return t.covers(p, slices.Contains(t.Partitions, partition))
}

// CoversGroup checks that the consumer group's offsets are part of the producer's open transaction.
func (t Transaction) CoversGroup(p Producer, group string) error {
	return t.covers(p, slices.Contains(t.Groups, group))
}

func (t Transaction) covers(p Producer, included bool) error {
	if err := t.checkProducer(p); err != nil {
		return err
	}
	switch {
	case t.State == PrepareCommit || t.State == PrepareAbort:
		return ErrBusy
	case t.State != Ongoing || !included:
		return ErrState
	}
	return nil
}
