package group

import "time"

// Machine is the interface through which a coordinator drives a consumer group's state machine. *Group implements it.
// See the package comment for how to call it.
type Machine interface {
	Step(now time.Time, r Request) Output
	Tick(now time.Time) Output
	SetCounts(now time.Time, counts map[string]int) Output
	Next() time.Time
	State() State
	Generation() int32
	Snapshot() []byte
}

var _ Machine = (*Group)(nil)
