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
// (Options.Go) that runs until the queue is drained. An idle replica thus has no goroutine, and a slow one does not
// delay the others.
//
// Append, Assign, Deliver and Tick only queue work. Reads, maintenance, and creating or removing replicas do their
// disk I/O on the caller's goroutine. Flush, AppendAndWait and CommandAndWait block until the queued work is done.
//
// Appends to a partition keep their call order and share group commits. A role change waits for the appends in flight
// and holds back new ones. Timers are kept in a heap, so Tick visits only the replicas that are due.
//
// # Lock order
//
// This order covers packages service, node, commitlog and disk. A goroutine that holds one of
// these locks may wait only for locks further down, or for leaf locks. All are held during disk
// I/O, unless the list says otherwise.
//
//	service    maintainer.mu               one retention and compaction pass at a time
//	node       replicaDriver.roleMu        the role: shared by appends, exclusive to change or close
//	           replicaDriver.mu            state machine, queues, watchers and producer cache;
//	                                       I/O only to open the log, mark it as suspect, or
//	                                       load transaction state
//	           highWatermarkCheckpoint.mu  the checkpoint file
//	           or topicDirs.mu             directory ownership
//	commitlog  Log.compactMu               one compaction at a time
//	           Log.writeMu                 a commit round, or a change to the segments
//	           backgroundSync.mu           a background fsync
//	           or txnState.mu              transaction state
//	           segment.mu                  the index; I/O only to load or rebuild it
//	           Log.mu                      the append queue and the poisoned state; no I/O
//	           Committer.mu                the set of logs with queued appends; no I/O
//	disk       Journal.writeMu             journal writes
//	           or syncBatcher.flushMu      one batched flush at a time
//	           Journal.mu                  the map of tracked files; no I/O
//	           trackedFile.mu              one file's journal state; I/O only to read its dirty range
//	           cachedFile.mu               one cached descriptor
//	           FDCache.mu                  the descriptor count and the eviction clock; no I/O
//
// Service.mu (the closed flag) and Node.mu (the driver map) are leaf locks, not outer ones: code
// that holds a driver's locks takes them to start a task. Release Node.mu before locking a driver.
// deadlines.mu, Log.wakeMu, flushPolicy.mu and the log's producerState.mu are also leaves. The
// controller and the coordinators run on serial task queues, and metadata is read without a lock.
//
//   - A commit round holds the writeMu of many logs, and descriptor eviction locks a cachedFile
//     under FDCache.mu. Both use TryLock, so neither waits.
//   - A journal checkpoint must not take Journal.writeMu, whose holder may be waiting for it.
//   - Append callbacks and fetch watchers run without replicaDriver.mu, but possibly under roleMu.
//     They must not block or call Node.TransactionSince, which may need roleMu exclusively.
//   - The Wake, Observe, MinISR and GroupCheck hooks can run under replicaDriver.mu, and Unsynced under
//     Log.writeMu. They must not call the node.
//   - The bulkSync semaphore ranks between roleMu and replicaDriver.mu. Node.Close takes it before
//     roleMu, which is safe only because all role changes have finished by then.
package node
