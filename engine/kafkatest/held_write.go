package kafkatest

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A heldWrite is a consumer's write that hangs before CrashBefore, so that a commit can overtake
// it. The delay must not become a second fault: a service may park a record whose write times out,
// and its test need not allow that after a crash. So only commits take effect after writeGrace,
// and the process is killed as soon as it returns or its client gives the request up.
type heldWrite struct{ since time.Time }

// canHold reports whether q is a write that a commit should have waited for.
func canHold(q request) bool {
	key := kmsg.Key(q.body.Key())
	return key == kmsg.EndTxn || (key == kmsg.Produce && q.hasResponse())
}

// isOverdue reports whether what the service does now may be a reaction to the delay. w may be nil.
func (w *heldWrite) isOverdue() bool {
	return w != nil && time.Since(w.since) >= writeGrace
}
