// Package commitlog (public API) implements one partition's log, an append-only sequence of records stored
// in segment files. A frame is the unit of storage: a Kafka record batch in format 2, the default, or a single
// record in the legacy formats 0 and 1.
//
// Start with [Open], [Log.Append] and [Log.Records], as in the package's example. [Reader] reads without copying, and
// [OpenReadOnly] reads a backup or a log that is in use.
//
// # Files
//
// A log owns a directory:
//
//	00000000000000004711.log        a segment, named after its base offset; the last one is active and preallocated
//	00000000000000004711.index      sparse offset, time and transaction index
//	00000000000000004711.producers  snapshot of the producer state below that offset
//	log.meta                        frame format and log ID; written once
//	checkpoint                      log start offset, closed segments and leader epochs; replaced atomically
//	mark                            the sync mark: how far the log is known to be durable
//	cleaned                         compaction progress
//	lock                            excludes other processes; see Options.Guard
//	cut-*.frames                    backups of truncated records; see Log.BackUpFrom
//	cut-*.torn                      copies of the torn tails that recovery truncated, until retention passes them
//	lost-records                    marks a log in which a repair gave up records; see Repair
//	*.damaged                       quarantined files; see Repair and QuarantineDir
//
// Indexes and producer snapshots are caches. If one is missing, stale or corrupt, it is rebuilt from the segments.
//
// # Durability
//
// By default an append is durable before it is acknowledged or visible to readers. The mechanisms below spread the
// cost of an fsync over many appends, and let recovery tell a torn write from lost data.
//
// Group commit. [Log.Begin] adds a batch to the log's open commit group, and [Pending.Wait] starts a round of the
// [Committer] unless one is running. For every log with queued appends, a round
//
//  1. takes the commit group, so that later appends form the next one;
//  2. assigns offsets and writes the frames to the active segment;
//  3. makes them durable;
//  4. advances the sync mark;
//  5. publishes a new view to readers and wakes the writers.
//
// Before a round, the committer lingers briefly for the writers of the previous one. [Log.AppendReplica] bypasses the
// committer: it runs steps 2 to 5 for its own log, keeping the leader's offsets. So do appends that never wait for an
// fsync (Unsynced.Records is NoLimit), and batches of 256 KiB or more. That lets several logs copy to the page cache in
// parallel, and while the disk works for others.
//
// Step 3 uses the first method that applies:
//
//	deferred  Options.Sync or Options.Unsynced allows acknowledgment before the fsync
//	fsync     fewer than three logs are in the round, or the file system has no vfs.Flusher
//	journal   the logs are on a vfs.Journal, as a broker's are, and the round wrote at most 1 MiB
//	syncfs    otherwise
//
// Fsync. Each segment gets its own fdatasync, in parallel. Preallocation and pre-zeroing keep file size and block
// allocation updates out of most of these calls.
//
// Journal. The round's writes to all segments are copied into one record of a shared redo log, and only that file is
// fsynced. The segments are fsynced later, at the latest by the checkpoint that precedes reuse of the journal space.
// After a crash the journal is replayed before any log is opened, so log recovery sees complete segments. The journal
// falls back to syncfs if too many files await a checkpoint, or permanently after an I/O error of its own.
//
// Syncfs. One syncfs(2) call flushes the whole file system. It is used only where it is as reliable as fsync: on
// ext4, XFS, Btrfs and tmpfs, since Linux 5.8. The journal has the same requirement. Because syncfs also waits for
// other processes' data, a committer without a working journal times it and returns to fsyncs while it is slower.
//
// Deferred sync. With Options.Unsynced, which implements flush.messages and flush.ms, a round skips steps 3 and 4
// unless it reaches the record limit or contains a transaction marker. A background sync, which does not block
// appends, runs when the age limit expires and at least every 128 MiB. SyncInterval uses the same background sync
// with Options.SyncEvery as its age limit, and SyncOS schedules nothing. Under every policy, a segment is fsynced when
// it rolls and on Close.
//
// Sync mark. A segment that lost its last frames looks exactly like one that never had them, so the log records the
// end of its durable data in a separate file. The mark is written after each fsync and after every 16th journal or
// syncfs round. It is itself fsynced only occasionally (see Options.CheckpointBytes), so after a power failure it
// may lag, but it is never ahead. Formats 0 and 1 have no checksums, so under SyncAlways they also fsync the mark in
// every round.
//
// Failures. If a shared flush fails, each log falls back to its own fsync, which shows which logs are affected. A
// journal stops using syncfs in place of fsync after an I/O error, since the kernel reports that error only once. A
// failed write or fsync poisons the log: it serves reads but rejects writes until it is reopened. The fsync is never
// retried, because Linux marks the pages clean after a failure and a second call would falsely succeed.
//
// # Recovery
//
// Missing or invalid data before the sync mark is a [CorruptionError]. Beyond the mark, Open keeps the frames whose
// checksums are valid and treats the rest as a torn tail; see [RecoveryPolicy]. An invalid batch is a torn write
// only if a crash can explain it, as when a sector or its end is missing. Otherwise Open reports corruption. A torn
// tail that holds an intact batch is saved to a backup file. Open rewrites and fsyncs the frames that it keeps beyond
// the mark, since they may exist only in the page cache. Unless Options.Verify is set, it scans only the unindexed end
// of the log, and reads detect corruption elsewhere.
//
// Truncation, reset, retention and compaction record their intent in the checkpoint before they change a segment,
// and new files are durable before the checkpoint refers to them. Open can therefore complete or discard any
// interrupted operation. A merge of segments is committed by a rename instead; merge.go has the argument.
//
// # Limits of a repair
//
// Formats 0 and 1 have no checksums, so [Repair] gives up the records from the corruption to the next entry of the
// index. Without such an entry, a closed segment can be repaired only in a compacted log.
//
// In a log that came from Apache Kafka, compaction leaves gaps between offsets. A batch's corrupt base offset goes
// undetected if it still fits in such a gap, because Kafka's format has no checksum for it.
//
// # Concurrency
//
// Readers use an immutable view that each commit replaces, so reading frames never waits for an append's I/O. An idle
// log has no goroutine. The committer runs one while appends keep arriving, and deferred syncs run on their own.
package commitlog
