// Package share tracks which records of a partition each member of a share group has acquired.
//
// Share groups (KIP-932) provide queue semantics on a log. A member acquires a time-limited lock on a record, and then
// accepts, releases or rejects it. If the lock expires, the record is released, or archived if it has reached the
// delivery limit. Deliveries to a member that leaves do not count toward the limit.
//
//	          acquire                  accept, reject
//	available ───────────> acquired ──────────────────> done
//	    ^                      │
//	    └── release, timeout ──┘     at the delivery limit: done
//
// Partition is a state machine without I/O, clocks or goroutines. It tracks only offset ranges; the caller reads the
// records and persists the state.
package share
