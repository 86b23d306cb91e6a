// Package transaction is the coordinator's state machine for one transactional id (KIP-98).
//
// The coordinator maps a transactional id to a producer id and epoch. A new producer with the same transactional id
// gets a higher epoch, which fences the previous producer and aborts its open transaction.
//
//	           Add              End               Finish
//	Empty ───────────> Ongoing ─────> PrepareCommit ─────> CompleteCommit ──┐
//	                     ^   │                                              │
//	                     │   └──────> PrepareAbort ──────> CompleteAbort ───┤
//	                     │     End, timeout, new producer                   │
//	                     └──────────────────────── Add ─────────────────────┘
//
// The outcome is final once a Prepare state is persisted. The coordinator, or its successor, then writes a marker to
// every partition.
//
// Transaction is an immutable value whose methods return the next state. The caller must persist that state before
// responding.
package transaction
