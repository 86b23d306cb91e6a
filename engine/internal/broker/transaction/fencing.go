package transaction

import (
	"math"
	"time"
)

// Producer fencing (KIP-98, KIP-360). Only one producer at a time may use a transactional id, and Init gives each new
// one a higher epoch. The coordinator then rejects older epochs with ErrFenced, and partition leaders reject their
// batches (package node).

// Init handles InitProducerId by bumping the producer epoch. prevProducer is the id and epoch that the producer has
// used so far, or Nobody (-1, -1) for a new producer. unusedID becomes the producer id if a new one is needed.
//
// If a transaction is open, Init returns its aborted state and ErrBusy. The caller must persist that state, finish the
// transaction, and call Init again.
//
// Errors: ErrBusy, ErrFenced, *TimeoutError.
func (t Transaction) Init(now time.Time, prevProducer Producer, unusedID int64, timeout, maxTimeout time.Duration) (next Transaction, err error) {
	if timeout <= 0 || timeout > maxTimeout {
		return t, &TimeoutError{timeout, maxTimeout}
	}
	if t.State == "" { // the transactional id is new or has expired
		return Transaction{Producer: Producer{ID: unusedID}, Before: Nobody, State: Empty, Timeout: timeout, Changed: now}, nil
	}
	switch {
	case prevProducer != Nobody && prevProducer != t.Producer && prevProducer != t.Before:
		return t, ErrFenced
	case t.State == PrepareCommit || t.State == PrepareAbort:
		return t, ErrBusy
	case t.State == Ongoing && prevProducer == t.Before && prevProducer != Nobody:
		return t, ErrFenced // a producer with a newer epoch has already started a transaction
	case t.State == Ongoing:
		next = t.abort(now)
		if prevProducer == Nobody {
			next.Before = Nobody
		}
		return next, ErrBusy
	case prevProducer != Nobody && prevProducer == t.Before:
		return t.replaceExhaustedID(unusedID), nil // a retried InitProducerId: the epoch was already bumped
	}
	next = t
	next.Before, next.State, next.Timeout, next.Changed = prevProducer, Empty, timeout, now
	next.Producer.Epoch++
	if t.Producer.Epoch >= math.MaxInt16-1 {
		next.Producer = Producer{ID: unusedID}
	}
	return next, nil
}

// EndAndBump commits or aborts the transaction, and bumps the producer epoch (KIP-890). That fences any delayed
// request of this transaction, so that it cannot affect the next one. The producer continues with the returned id and
// epoch, and with sequence numbers from 0. unusedID becomes the producer id if the epochs are exhausted.
//
// Aborting is allowed even if no transaction is open, because the producer cannot know whether its writes arrived.
//
// Errors: ErrUnknownProducer, ErrFenced, ErrState, ErrBusy (persist the returned state, wait for the transaction to
// finish, and retry).
func (t Transaction) EndAndBump(now time.Time, p Producer, commit bool, unusedID int64) (next Transaction, err error) {
	committed := t.State == PrepareCommit || t.State == CompleteCommit
	aborted := t.State == PrepareAbort || t.State == CompleteAbort
	if p == t.Before && p != Nobody && (committed || aborted) { // the epoch was already bumped, by an earlier attempt of this request or by a timeout
		switch {
		case commit && aborted:
			return t, ErrFenced
		case !commit && committed:
			return t, ErrState
		case t.Ending():
			return t, ErrBusy
		}
		return t.replaceExhaustedID(unusedID), nil
	}
	if err := t.checkProducer(p); err != nil {
		return t, err
	}
	switch {
	case t.Ending():
		return t, ErrBusy
	case commit && t.State != Ongoing && !committed: // a commit must either end an open transaction or repeat a commit that already succeeded
		return t, ErrState
	}
	next = t.abort(now)
	if commit {
		next.State = PrepareCommit
	}
	if next.Producer.Epoch == math.MaxInt16 {
		// The epochs are exhausted, so the producer needs a new id. The transaction markers must first be written with the
		// old id, so make the caller retry later.
		return next, ErrBusy
	}
	return next, nil
}

// replaceExhaustedID switches to a fresh producer id if the current one has reached the maximum epoch. Fencing needs
// an epoch that can still be bumped.
func (t Transaction) replaceExhaustedID(unusedID int64) Transaction {
	if t.Producer.Epoch == math.MaxInt16 {
		t.Producer = Producer{ID: unusedID}
	}
	return t
}

// abort returns the transaction in the PrepareAbort state, with a bumped epoch that fences its producer.
func (t Transaction) abort(now time.Time) Transaction {
	t.Before = t.Producer
	if t.Producer.Epoch < math.MaxInt16 {
		t.Producer.Epoch++
	}
	t.State, t.Changed = PrepareAbort, now
	return t
}

// checkProducer returns an error if the transactional id has another producer, or the producer was fenced.
func (t Transaction) checkProducer(p Producer) error {
	switch {
	case t.State == "" || p.ID != t.Producer.ID:
		return ErrUnknownProducer
	case p.Epoch != t.Producer.Epoch:
		return ErrFenced
	}
	return nil
}
