package main

import "slices"

// mutant is a deliberate bug.
type mutant struct {
	change
	// seeds is the number of random seeds that the simulator tries, per cluster configuration, to detect the bug. Zero
	// skips the simulator.
	seeds int
	test  string // the simulator test to run
	claim string // if set, the name of the one tutorial test that must catch the bug
}

// change is a text replacement in one source file.
type change struct {
	name     string
	bug      string // description of the faulty behavior
	file     string // path relative to the engine directory
	old, new string // the text to replace, which must occur exactly once in the file, and its replacement
}

var mutants = slices.Concat(toMutants(0, "", logBugs), toMutants(0, "", storageBugs), toMutants(0, "", coordinatorBugs),
	toMutants(0, "", segmentBugs),
	earlyLessonBugs, lessonBugs,
	toMutants(2000, "TestPromises", replicationBugs), toMutants(quorumSeeds, "TestPromises", quorumBugs), toMutants(300, "TestTransactions", transactionBugs),
	toMutants(30, "TestSwarm", swarmBugs))

// quorumSeeds is how many random runs the simulator gets to find a bug injected into the Raft controller.
const quorumSeeds = 200

func toMutants(seeds int, test string, bugs []change) (out []mutant) {
	for _, b := range bugs {
		out = append(out, mutant{change: b, seeds: seeds, test: test})
	}
	return out
}

// swarmBugs keep the swarm's excuses narrow.
var swarmBugs = []change{
	{"commits-reset-on-load", "resets a group's commits to 0 when its coordinator loads them", "internal/broker/coordinator/shard.go",
		"h.lastActive = g.changedAt",
		"h.lastActive = g.changedAt\nfor p, at := range h.committed {\nat.Offset = 0\nh.committed[p] = at\n}"},
	{"short-log-leads", "lets a log that has lost records lead without rewinding its groups", "node/suspect_log.go",
		"if d.isSuspect() && !rewound &&", "if false && !rewound &&"},
	{"rewind-too-far", "rewinds the groups of a suspect log to offset 0", "service/group_check.go",
		"End: end,", "End: end * 0,"},
}

var logBugs = []change{
	{"ack-before-sync", "acknowledges an append without fsync", "commitlog/sync.go",
		"if err := s.file.Sync(); err != nil {", "if err := error(nil); err != nil {"},
	{"publish-before-sync", "makes records readable before their fsync", "commitlog/append.go",
		"err = l.writeGroup(group)", "err = l.writeGroup(group)\n\t\tl.publishView()"},
	{"mark-before-sync", "records a position as fsynced before the fsync", "commitlog/append.go",
		"return l.writeActive(buf[from:], frames[first:])",
		"if err := l.writeActive(buf[from:], frames[first:]); err != nil {\n\t\treturn err\n\t}\n\treturn l.writeMark(false, true)"},
	{"mark-unsynced", "does not persist the sync mark in formats without checksums", "commitlog/legacy_formats.go",
		"return l.sync.mark.file.Sync()", "return nil"},
	{"no-poison", "keeps appending after a failed write or fsync", "commitlog/append.go",
		"if l.poisonErr == nil && !errors.As(err, &p) {", "if false && !errors.As(err, &p) {"},
	{"no-directory-sync", "does not fsync the directory after creating a segment", "commitlog/segment.go",
		"if err := l.fs.SyncDir(l.dir); err != nil {", "if err := error(nil); err != nil {"},
	{"roll-unsynced", "rolls a segment without an fsync", "commitlog/segment.go",
		"return s.file.Sync()", "return nil"},
	{"gaps-accepted", "does not check that offsets are consecutive", "commitlog/segment.go",
		"if f.BaseOffset != expected {", "if false {"},
	{"epoch-unchecked", "does not compare a batch's leader epoch with the log's", "commitlog/segment.go",
		"f.LeaderEpoch != want {", "false && f.LeaderEpoch != want {"},
	{"index-trusted", "ignores the index checksum", "commitlog/index.go",
		"sum != be.Uint32(b[len(b)-4:])", "false && sum != be.Uint32(b[len(b)-4:])"},
	{"foreign-index-trusted", "uses an index that belongs to another log", "commitlog/index.go",
		"x.log != log || ", "false || "},
	{"stale-index-kept", "keeps index entries for truncated bytes", "commitlog/tail_recovery.go",
		"if t.staleIndex {", "if false {"},
	{"silent-truncation", "treats all corruption as a torn tail", "commitlog/tail_recovery.go",
		"if end < t.durable {", "if false {"},
	{"torn-batch-accepted", "reads the zeros after a torn batch as its payload", "commitlog/legacy_formats.go",
		"limit = min(limit, t.durable)", "_ = t"},
	{"torn-tail-kept", "does not truncate a torn tail", "commitlog/tail_recovery.go",
		"if s.allocated == s.size {", "if false {"},
	{"recovered-unsynced", "serves recovered records without an fsync", "commitlog/tail_recovery.go",
		"\treturn s.file.Sync()\n", "\treturn nil\n"},
	{"recovered-not-rewritten", "trusts an fsync that follows a failed one", "commitlog/tail_recovery.go",
		"for at := startPos; at < s.size; {", "for at := s.size; at < s.size; {"},
	{"recovered-directory-unsynced", "does not fsync the directory during recovery", "commitlog/tail_recovery.go",
		"\tif err := l.syncDirs(); err != nil {", "\tif err := error(nil); err != nil {"},
	{"one-mark-slot", "overwrites the only valid copy of the sync mark", "commitlog/sync_mark.go",
		"w.file.WriteAt(slot, int64(m.seq%2)*markSlotGap)", "w.file.WriteAt(slot, 0)"},
	{"truncate-without-intent", "truncates without first recording the intent", "commitlog/truncate.go",
		"if err := l.writeCheckpoint(&to); err != nil {", "if err := l.writeCheckpoint(nil); err != nil {"},
	{"truncate-mark-kept", "leaves the sync mark beyond the end of a truncated log", "commitlog/truncate.go",
		"l.sync.mark.write(mark, true)", "func(syncMark) error { return nil }(mark)"},
	{"active-segment-deleted", "lets retention delete the active segment", "commitlog/retention.go",
		"for ; n < len(l.segments)-1; n++ {", "for ; n < len(l.segments); n++ {"},
	{"young-segments-deleted", "lets retention delete unexpired segments that precede an expired one", "commitlog/retention.go",
		"\t\t\tif !old {\n\t\t\t\tbreak\n", "\t\t\tif !old {\n\t\t\t\tcontinue\n"},
	{"log-start-not-persisted", "deletes segments without persisting the log start offset", "commitlog/log_start_offset.go",
		"\tif err := l.writeCheckpoint(nil); err != nil {", "\tif err := error(nil); err != nil {"},
	{"compaction-keeps-first", "keeps the first record of a key and not the last", "commitlog/offset_map.go",
		"\t\t\ts.next = offset + 1\n", ""},
	{"tombstones-dropped", "removes tombstones without waiting for delete.retention.ms", "commitlog/compact.go",
		"return r.Value != nil || c.isRetained(r.Offset)", "return r.Value != nil"},
	{"tombstone-expires-by-timestamp", "expires tombstones by record timestamp instead of by first compaction", "commitlog/compact.go",
		"return r.Value != nil || c.isRetained(r.Offset)", "return r.Value != nil || !r.Timestamp.Before(c.deadline)"},
	{"fetch-returns-only-empty-batches", "returns only empty compacted batches to a consumer", "commitlog/chunk.go",
		"\tif !forReplica && isEmptyFrom(f, from) {", "\tif false && isEmptyFrom(f, from) {"},
	{"fetch-returns-removed-tail", "returns a batch whose records are all before the fetch offset", "commitlog/chunk.go",
		"return !it.SkipTo(offset) && it.Err() == nil", "return false"},
	{"empty-batches-sent", "sends several empty batches in a row to a Kafka client", "internal/broker/kafka/fetch.go",
		"withoutEmptyBatches(f.Frames)", "f.Frames"},
	{"false-truncation", "tells a consumer that an epoch ended a record early", "internal/broker/kafka/leader_epochs.go",
		"c.f.svc.EpochEnd(p, epoch)\n", "c.f.svc.EpochEnd(p, epoch)\n\trp.EndOffset--\n"},
	{"unverified-batch-overtaken", "stores a producer's batch ahead of a refused one",
		"internal/broker/kafka/produce.go", "return node.OrderNew", "return node.OrderUnknown"},
	{"refusal-ignores-connection", "takes a batch for resent if an old connection also had it",
		"internal/broker/kafka/refusals.go", "connID: connID, ", ""},
	{"refusals-unlimited", "remembers any number of refused first batches",
		"internal/broker/kafka/refusals.go", " || len(r.latest) >= maxRefusals", ""},
	{"failed-fetch-has-no-offsets", "answers a failed OffsetFetch as if nothing were committed",
		"internal/broker/kafka/committed_offsets.go", "offsetResult{p, at, partitionCode}",
		"offsetResult{p, at, 0 * partitionCode}"},
	{"gap-out-of-order", "makes librdkafka resend stored batches in a new epoch after an outage",
		"internal/broker/kafka/gaps.go", "err = errBehindGap", "_ = errBehindGap"},
	{"starting-broker-answers", "answers Kafka clients before it has caught up with the metadata",
		"internal/broker/kafka/starting.go", "return errStarting", "return nil"},
	{"stale-producer-snapshot", "loads a producer snapshot that a truncation has invalidated", "commitlog/producer_state.go",
		"int32(be.Uint32(b[24:])) != epoch.Epoch || int64(be.Uint64(b[28:])) != epoch.Start", "false && epoch.Start < 0"},
	{"topic-settings-ignored", "does not enforce topic settings on produce", "service/produce.go",
		"\tif err == nil && !q.Copied {", "\tif false {"},
	{"compaction-without-intent", "swaps in a compacted segment without first recording its size", "commitlog/compact.go",
		"\tl.rewrites = sizes\n", "\t_ = sizes\n"},
	{"atomic-write-unsynced", "renames a file before its bytes are durable", "vfs/vfs.go",
		"if err := f.Sync(); err != nil {", "if err := error(nil); err != nil {"},
	{"flush-error-ignored", "ignores a failed flush", "commitlog/flush.go",
		"flusher.Flush(activeFiles(rounds)) == nil", "(flusher.Flush(activeFiles(rounds)) == nil || true)"},
	{"watermark-above-truncation", "does not lower the checkpointed high watermark on truncation", "node/driver.go",
		"return d.node.checkpoint.lower(d.partition, fromOffset)", "return nil"},
	{"commit-unchecked", "accepts an offset commit that moves backward", "internal/broker/coordinator/commit_offsets.go",
		"if was, ok := h.lookupOffset(p); ok && offset < was.Offset && !allowRewind {",
		"if was, ok := h.lookupOffset(p); false && ok && offset < was.Offset && !allowRewind {"},
	{"register-keeps-the-epoch", "lets a restarted leader keep its leader epoch", "controller/manual.go",
		"\t\t\tout = append(out, assignmentRecord(image, p, next))\n",
		"\t\t\tnext.LeaderEpoch = a.LeaderEpoch\n\t\t\tout = append(out, assignmentRecord(image, p, next))\n"},
	{"corruption-truncated", "truncates bit rot as if it were a torn write", "commitlog/torn_write.go",
		"if !known && trimZeros(t.padded(from, to)) == 0 {", "if !known {"},
	{"existing-log-treated-as-new", "treats a log without a checkpoint as new, although it has fsynced records", "commitlog/recover.go",
		"if err != nil || m.seq <= 1 && m.next == 0 {", "if err != nil || m.seq <= 1 || true {"},
	{"read-ahead-kept", "serves a stale read-ahead buffer after a truncation", "commitlog/read.go",
		"\t\tif v.truncations != r.truncations {", "\t\tif false {"},
	{"parent-directory-unsynced", "does not fsync the log's parent directory", "commitlog/recover.go",
		"l.fs.SyncDir(parent)", "error(nil)"},
	{"future-pins-retention", "lets a future timestamp block retention", "commitlog/retention.go",
		"newest = x.cappedTime", "newest = x.maxTime"},
	{"max-timestamp-unchecked", "does not validate the maximum timestamp in a batch's header", "commitlog/batch.go",
		"\tif !newest.Equal(f.MaxTimestamp) {", "\tif false {"},
	{"removed-file-written", "acknowledges writes to a deleted file", "vfs/mem_file.go",
		"\t\tif injected == nil && f.node.removed {", "\t\tif false {"},
	{"failed-log-not-reopened", "never reopens a failed log", "node/node.go",
		"\tif takeIfDue(&n.reopenAt, now) {", "\tif false && takeIfDue(&n.reopenAt, now) {"},
	{"truncation-without-backup", "truncates a follower without backing up the records", "node/driver.go",
		"kept, err := d.log.BackUpFrom(backupFrom)", "kept, err := \"\", error(nil); _ = backupFrom"},
	{"start-inside-a-batch", "cannot serve a follower if the log starts inside a batch", "node/driver.go",
		"\tif c.Base < m.Offset {", "\tif false {"},
	{"retention-without-a-watermark", "applies size retention before any record is committed", "node/maintenance.go",
		"\t\tif hw == 0 {", "\t\tif false {"},
	{"duplicate-stored", "does not deduplicate a producer's retried batch", "node/producers.go",
		"\t\tif old.first == b.First && old.last == b.Last {", "\t\tif false {"},
	{"sequence-gap-accepted", "accepts a gap in a producer's sequence numbers", "node/producers.go",
		"b.First != expected {", "false && b.First != expected {"},
	{"fenced-producer-accepted", "accepts batches from a fenced producer", "node/producers.go",
		"\tcase st != nil && b.Epoch < st.epoch:", "\tcase false && b.Epoch < st.epoch:"},
	{"failed-leader-stays", "lets a broker stay leader after its log has failed", "controller/first_alive_election.go",
		"claim.LeaderEpoch == 0 || id == c.id && c.isUnusable(id, p) {", "claim.LeaderEpoch == 0 {"},
	{"deleted-topic-files-kept", "leaves the files of a deleted topic", "node/remove.go",
		"err := removeFiles(n.fs, n.Dir(p)); err != nil {", "err := error(nil); err != nil {"},
	{"deleted-topic-resurrected", "lets a stale broker resurrect a deleted topic", "metadata/image.go",
		"\t\treturn v > was\n", "\t\treturn v < was\n"},
	{"commit-beyond-the-end", "lets a commit beyond the log end block all lower commits", "internal/broker/coordinator/commit_offsets.go",
		"known && was.Offset > end {", "false && known && was.Offset > end {"},
	{"old-generation-commits", "accepts a commit from an old generation", "group/classic.go",
		"\tcase q.Generation != g.generation:", "\tcase false:"},
	{"sync-group-answered-early", "responds to SyncGroup before the group leader has sent the assignment", "group/classic.go",
		"\tif g.state == Completing {\n\t\tif m.sync != 0 {", "\tif false {\n\t\tif m.sync != 0 {"},
	{"journal-keeps-truncated-writes", "leaves a truncated file's writes in the write-ahead journal", "internal/storage/disk/journal_file.go",
		"journaled := pos < t.journaledEnd", "journaled := false && pos < t.journaledEnd"},
	{"journal-reused-too-early", "reuses journal space before it is checkpointed", "internal/storage/disk/journal_checkpoint.go",
		"if t.inPart[part] && t.needsCheckpoint {", "if false && t.inPart[part] && t.needsCheckpoint {"},
	{"journal-half-not-invalidated", "overwrites one half of the write-ahead journal without invalidating it first", "internal/storage/disk/journal_write.go",
		"them.\n\tif err := j.writeRecord(beginRecord(nil))", "them.\n\tif err := j.writeRecord(j.buf)"},
	{"journal-replayed-out-of-order", "replays the newer half of the write-ahead journal first", "internal/storage/disk/journal_replay.go",
		"{&parts[1-j.newest], &parts[j.newest]}", "{&parts[j.newest], &parts[1-j.newest]}"},
	{"journal-corruption-ignored", "silently stops replaying the write-ahead journal at a corrupt record", "internal/storage/disk/journal_corruption.go",
		"if size, generation = p.skipCorruptRecord(data[at:]); size == 0 {", "if size = 0; size == 0 {"},
	{"journal-bit-flip-ignored", "treats a flipped bit in the last journal record as a torn write", "internal/storage/disk/journal_corruption.go",
		"whole := correctSingleBit(data[at:])", "whole := correctSingleBit(nil)"},
	{"corrupt-leader-stays", "does not report corruption found while loading producer state", "node/producers.go",
		"err := d.checkCorruption(d.log.ProducerBatches(", "err := (d.log.ProducerBatches("},
	{"duplicate-acked-early", "acknowledges a duplicate batch while the original is in flight", "node/producers.go",
		"a.duplicate, a.original, a.stored = true, old.append, old.at", "a.duplicate, a.original, a.stored = true, nil, old.at"},
	{"owned-partitions-unchecked", "does not verify the partitions that a group member claims to own", "group/rebalance.go",
		"\t\tif slices.Contains(m.partitions, p) {", "\t\tif true {"},
	{"unread-taken-for-gap", "skips the records that a fetch had no memory for", "service/fetch.go",
		"if maxBytes >= 0 && q.Committed &&", "if q.Committed &&"},
	{"aborted-listed-twice", "lists an aborted transaction for each read of a fetch", "service/delayed_fetch.go",
		"mergeAborted(was.Aborted, r.Aborted)", "slices.Concat(was.Aborted, r.Aborted)"},
	{"append-time-unordered", "lets LogAppendTime decrease within a leader epoch", "service/produce.go",
		"InTimeOrder: set.LogAppendTime && !q.Copied", "InTimeOrder: false"},
	{"share-answered-before-stored", "responds to a share acknowledgement before it is stored", "service/share_acknowledge.go",
		"\t\tv.onChange(func(failed error) { done(cmp.Or(err, failed)) })", "\t\tdone(cmp.Or(err))\n\t\tv.onChange(func(error) {})"},
	{"coordinator-serves-uncommitted", "lets a new coordinator serve state above the high watermark", "internal/broker/coordinator/shard.go",
		"\tsh.s.node.Watch(sh.p, logEnd-1, false, func() {\n" +
			"\t\tsh.s.host.Work(func() {\n" +
			"\t\t\tlook, err := sh.s.node.PartitionState(sh.p)\n" +
			"\t\t\tif err != nil || look.LeaderEpoch != sh.epoch || look.HighWatermark < logEnd {",
		"\tfunc(f func()) { f() }(func() {\n" +
			"\t\tsh.s.host.Work(func() {\n" +
			"\t\t\tlook, err := sh.s.node.PartitionState(sh.p)\n" +
			"\t\t\tif err != nil || look.LeaderEpoch != sh.epoch {"},
}
