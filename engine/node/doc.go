// Package node (teaching API) manages one broker's replicas, like Kafka's ReplicaManager. Each replica has a
// driver that performs the disk I/O, messaging and timers for its state machine (package replica). Only the driver
// touches the replica's log.
//
// A node owns these files in the data directory:
//
//	high-watermarks                   high watermark checkpoint
//	appends-{0,1}.journal             write-ahead log that lets partitions share fsyncs; see vfs.Journal
//	journal-state                     says that the journal is in use, so that its loss is detected
//	topics/flights/partition-000000/  a partition's log; see package commitlog
//
// # Concurrency
//
// Each replica has a queue of state machine events and a queue of appends. Adding to an empty queue starts a goroutine
// (Options.Go) that runs until the queue is drained. An idle replica thus has no goroutine, and a slow one does not delay
// the others.
//
// Append, Assign, Deliver and Tick only queue work. Reads, maintenance, and creating or removing replicas do their
// disk I/O on the caller's goroutine. Flush, AppendAndWait and CommandAndWait block until the queued work is done.
//
// Appends to a partition keep their call order and share group commits. A role change waits for the appends in flight
// and holds back new ones. Timers are kept in a heap, so Tick visits only the replicas that are due.
//
// docs/architecture.md gives the lock order.
package node
