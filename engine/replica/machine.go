package replica

import "time"

// Machine is the replication state machine that a broker runs for each partition. *Replica implements it and documents
// each method; sim.RunDesign runs other implementations in the simulator.
//
// Every implementation must maintain these invariants:
//   - The high watermark is at most the log end offset. It decreases only when a follower truncates or resets its log.
//   - A leader moves the high watermark past a record only when every replica that could win a clean election has it.
//     (Deleting records may also raise it to the log start offset.)
//   - A leader only appends to its log. Only followers copy records, truncate or reset their logs.
//   - If two logs have the same leader epoch at an offset, they match up to that offset, apart from deleted records.
//   - A leader bases each ISR proposal on the current assignment.
//   - A leader keeps waiting for an ISR member until the controller confirms that member's removal.
//   - The result of a write is reported at most once. Success means that its acknowledgement level was met.
type Machine interface {
	// These methods deliver metadata updates, network events and timer ticks.
	Assign(now time.Time, a Assignment) []Effect
	Step(now time.Time, m Message) []Effect
	Unreachable(now time.Time, peer BrokerID, why string) []Effect
	Gone(now time.Time, peer BrokerID) []Effect
	Tick(now time.Time) []Effect
	Next() time.Time

	// These methods report the results of effects.
	Logged(now time.Time, log Log, err error) []Effect
	Compared(now time.Time, same int64, differs bool, err error) []Effect
	Rejected(now time.Time, version int64, why string, unsure bool) []Effect

	// These methods handle produce requests and retention on a leader.
	CheckWrite(acks Acks) error
	Appended(now time.Time, writes ...Write) []Effect
	Abandon(now time.Time, id uint64) []Effect
	Trimmed(now time.Time, start, first int64) []Effect
	FailPendingWrites(now time.Time) []Effect

	// These methods handle consumers and an operator's commands on a follower.
	Readers(now time.Time) []Effect
	CatchUp(now time.Time, id uint64) []Effect
	Recover(now time.Time, id uint64) []Effect

	// These methods report the replica's state without changing it.
	HighWatermark() int64
	Settled() bool
	Follows() bool
	LeaderEpoch() int32
	InSync() int
	Status() Status
}

var _ Machine = (*Replica)(nil)
