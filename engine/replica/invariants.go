package replica

import (
	"fmt"
	"testing"
)

// assertInvariants panics if an input has left the replica in an impossible state. It runs only in test binaries.
func (r *Replica) assertInvariants() {
	if !testing.Testing() {
		return
	}
	assert := func(holds bool, invariant string) {
		if !holds {
			panic(fmt.Sprintf("replica: broker %d violates the invariant that %s: %+v", r.cfg.ID, invariant, r.Status()))
		}
	}
	assert(r.hw <= r.log.LogEndOffset, "the high watermark is within the log")
	assert((r.leader != nil) == (r.role == Leader || r.role == Starting), "only a leader has a leader's state")
	assert((r.follower != nil) == (r.role == Follower), "only a follower has a follower's state")
	assert(r.leader == nil || r.assignment.Leader == r.cfg.ID, "a leader is the assigned one")
	for _, e := range r.out {
		switch e := e.(type) {
		case Copy, Truncate, Reset:
			assert(r.role == Follower, "a leader's log is append-only")
		case Propose:
			assert(r.role == Leader && e.Assignment.Version == r.assignment.Version+1,
				"an ISR change is based on the current assignment")
		}
	}
}
