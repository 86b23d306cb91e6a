// Package replica is one replica of a partition, which leads or follows as the controller directs.
// You build it in four steps:
//
//   - 09: the leader appends, followers fetch, and both track the high watermark.
//   - 10: leaders change, and messages from other leader epochs are ignored.
//   - 11: records carry their epoch, and a follower whose log has diverged truncates it.
//   - 13 (a bonus step after lesson 11): the ISR shrinks and expands.
//
// The grader simulates the controller, and a network that loses, duplicates and delays messages.
// Its epochs start at 1. The message types are in tutorials/track/judge/replica.go.
//
// Before you begin: how can a follower recognize a response that it has already applied?
//
// Write New, Lead and Append first. "make step N=09" gives a verdict on these three alone.
package replica

import "logbook/tutorials/track/judge"

// Replica is one copy of a partition. Keep its records in a slice: after a crash, the grader passes them to New, and all
// other state is lost. Build step 12, package durable, stores them in your own log.
type Replica struct{}

// New returns a replica that is neither leader nor follower yet, with the log that survived its last crash.
func New(id int, log []judge.Entry) *Replica {
	panic(judge.YourTurn("write New in replica.go"))
}

// Lead makes the replica the leader in an epoch, with the ISR inSync. It does not know the followers' log end offsets
// yet.
func (r *Replica) Lead(epoch int, inSync []int) {
	panic(judge.YourTurn("write Lead in replica.go"))
}

// Follow makes it a follower in an epoch.
func (r *Replica) Follow(epoch, leader int) {
	panic(judge.YourTurn("write Follow in replica.go"))
}

// InSync replaces the leader's ISR, which always includes the leader (step 13).
// A new member may still lack the latest records.
func (r *Replica) InSync(epoch int, inSync []int) {
	panic(judge.YourTurn("write InSync in replica.go"))
}

// Append adds a record and returns its offset. It returns an error unless the replica is the leader.
// A leader accepts it however small the ISR is: no step enforces min.insync.replicas.
func (r *Replica) Append(value string) (offset int, err error) {
	panic(judge.YourTurn("write Append in replica.go"))
}

// Fetch returns a follower's next request; follows is false if the replica is not a follower.
func (r *Replica) Fetch() (f judge.Fetch, follows bool) {
	panic(judge.YourTurn("write Fetch in replica.go"))
}

// Answer handles a fetch request. It returns an error unless the replica is the leader in the request's epoch (step
// 10). See judge.Answer for followers that have diverged (step 11).
func (r *Replica) Answer(f judge.Fetch) (judge.Answer, error) {
	panic(judge.YourTurn("write Answer in replica.go"))
}

// Apply handles a fetch response: it appends records and updates the high watermark, or truncates (step 11). It
// ignores a response to any request other than the one that Fetch would return now.
func (r *Replica) Apply(a judge.Answer) {
	panic(judge.YourTurn("write Apply in replica.go"))
}

// HighWatermark returns the offset below which the replica knows records to be committed.
func (r *Replica) HighWatermark() int { panic(judge.YourTurn("write HighWatermark in replica.go")) }

// Log returns the records.
func (r *Replica) Log() []judge.Entry { panic(judge.YourTurn("write Log in replica.go")) }
