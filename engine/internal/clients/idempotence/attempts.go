package idempotence

import (
	"errors"
	"net"
	"strings"

	"logbook/engine/failure"
	"logbook/engine/record"
)

// Attempts follows the attempts to send one batch. A leader cannot recognize a copy of a batch
// without a producer ID, so no such batch may follow an attempt whose outcome is unknown.
type Attempts struct {
	Producer *record.Producer // nil if the batch is not numbered

	inDoubt bool
}

// Fail records the error of an attempt, and reports whether it rules out a retry.
func (a *Attempts) Fail(err error) (final bool) {
	if CannotDeduplicate(err) {
		return true
	}
	a.inDoubt = a.inDoubt || mayBeStored(err)
	return a.inDoubt && a.Producer == nil
}

// Undecidable reports whether the batch may have been stored although it ended with err, and no
// leader can tell. The caller must report an unknown outcome, and not send the records again.
func (a *Attempts) Undecidable(err error) bool {
	return err != nil && a.inDoubt && (a.Producer == nil || CannotDeduplicate(err))
}

// mayBeStored reports false if err shows that an attempt stored nothing.
func mayBeStored(err error) bool {
	e, ok := errors.AsType[*failure.Error](err)
	if !ok {
		op, ok := errors.AsType[*net.OpError](err)
		return !ok || op.Op != "dial"
	}

	switch e.Code {
	case failure.Unavailable: // a leader that is still loading its producer state accepts no batch
		return !strings.Contains(e.Message, "cannot load producer state")
	case failure.Replication, failure.Internal:
		return true
	default:
		return false
	}
}
