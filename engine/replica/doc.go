// Package replica (teaching API) implements the replication protocol for one partition on one broker. It decides
// when writes are acknowledged, and how a lagging or divergent follower rejoins the in-sync replicas (ISR).
//
// Replica is a state machine without I/O, clocks, goroutines or locks. Its inputs are messages, storage results,
// assignments from the controller and the time. Its outputs are effects: work for the caller to perform, such as
// sending a message or truncating the log. The in-process cluster, the broker and the simulator all run this code.
// The Machine interface documents the invariants. The diagram shows the main methods, messages and effects:
//
//	            Assign (the controller)
//	               │
//	Appended ──────▼──────┐                ┌───────────────┐
//	 (a write)  ┌─leader──┴─┐  Fetch       │   follower    │── Copy, Truncate ──> log
//	Done <──────│ progress  │<─────────────│ fetching,     │<─ Logged ───────────
//	            │ of each   │─────────────>│ comparing, or │
//	            │ follower  │ Frames,      │ paused        │── Finished (a command)
//	            └───────────┘ Diverging    └───────────────┘
//
// # Leader
//
// A follower fetches from its log end offset and includes the leader epoch of its last record. From this the leader
// learns that the follower has stored all earlier records, whether the logs diverge (KIP-101, KIP-279), and what to
// send next. The high watermark is the lowest log end offset in the ISR, so records below it survive as long as one
// ISR member does. It also waits for any other replica that may be elected; see advanceLeader. A write completes
// when its Acks condition holds.
//
// # Follower
//
// A follower appends the leader's batches ("frames") byte for byte, at the leader's offsets. It handles divergence in
// one of two modes:
//
//   - By default, as in Kafka, it truncates to the end of the last common leader epoch and resumes fetching. The
//     leader proposes to add it to the ISR when it has caught up, and to remove it when it lags.
//   - If Config.Explicit is set, it pauses, reports the divergence and waits for an administrator to call one of two
//     methods. CatchUp compares the logs by content and fetches missing records. Recover also truncates divergent
//     records and verifies the fetched ones, after which the follower may rejoin the ISR.
//
// # Duties of the caller (the driver)
//
//  1. Call one method at a time, with non-decreasing times.
//  2. Perform the effects of a call in order, before the next call. After an effect that changes the log (Copy,
//     Truncate, Reset, Advance or StartEpoch), report the result by calling Logged before the next effect. Report the
//     result of a Compare effect by calling Compared.
//  3. To write, call CheckWrite, append to the log, then call Appended. Other methods may be called in between,
//     except Assign.
//  4. Deliver messages. Loss, duplication and reordering are tolerated. Call Unreachable when a connection is lost.
//  5. Call Tick once the deadline returned by Next is reached.
package replica
