package coordinator

import (
	"cmp"
	"maps"
	"slices"

	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/node"
	"logbook/engine/record"
)

// Compaction thresholds for a partition of __groups. Its log is compacted when it reaches either threshold and is at
// least twice as large as a snapshot of the current state.
const (
	compactRecords = 20_000
	compactBytes   = 8 << 20
)

// logSize is the number of records in part of a log, and their total size.
type logSize struct{ records, bytes int }

func (s *logSize) add(records ...record.Record) {
	for _, r := range records {
		s.records++
		s.bytes += r.Size()
	}
}

func (sh *shard) needsCompaction() bool {
	return sh.size.records >= max(compactRecords, 2*sh.live.records) || sh.size.bytes >= max(compactBytes, 2*sh.live.bytes)
}

// compact shrinks this partition of __groups once it has grown enough: it appends a snapshot of the current state and
// deletes all earlier records. The snapshot's records are queued together, so no other write can come between them.
func (sh *shard) compact() {
	if sh.closeErr != nil || sh.compacting || !sh.needsCompaction() {
		return
	}
	chunks := sh.snapshot()
	sh.live = logSize{}
	for _, records := range chunks {
		sh.live.add(records...)
	}
	if !sh.needsCompaction() {
		return // skip compaction, because a snapshot would not be much smaller than the log
	}
	sh.compacting, sh.size = true, logSize{}
	var first int64
	var failed error
	latch := schedule.NewLatch(len(chunks))
	for i, records := range chunks {
		sh.append(records, func(base int64, err error) {
			if i == 0 {
				first = base
			}
			failed = cmp.Or(failed, err)
			latch.CountDown(func() { sh.finishCompaction(first, failed) })
		})
	}
}

// finishCompaction runs when the write of a snapshot has been replicated or has failed. On success, it deletes the
// records before first, the offset at which the snapshot begins.
func (sh *shard) finishCompaction(first int64, err error) {
	sh.compacting = false
	switch {
	case sh.closeErr != nil:
	case err != nil:
		sh.close(fault.Unavailable("cannot write a snapshot of the group state: %w", err))
	default:
		sh.s.host.Run(func() {
			if _, err := sh.s.node.DeleteRecords(sh.p, first); err != nil && !fault.Is[*node.NotLeaderError](err) {
				sh.s.logger.Warn("cannot compact the log of consumer groups", "partition", sh.p, "error", err)
			}
		})
	}
}

// snapshot encodes the full state as batches of records. It must include changes that are still being written, because
// compaction deletes every record that precedes the snapshot.
func (sh *shard) snapshot() [][]record.Record {
	var all []record.Record
	for _, name := range slices.Sorted(maps.Keys(sh.groups)) {
		h := sh.groups[name]
		if h.machine.Generation() > 0 || h.machine.State() != group.Empty {
			all = append(all, stateRecord(name, h.machine.Snapshot()))
		}
		offsets := maps.Clone(h.committed)
		maps.Copy(offsets, h.storing)
		all = append(all, offsetRecords(name, offsets)...)
		if r, ok := h.membersRecord(); ok {
			// The members must come after the offsets. On replay, a legacy offset commit (one without a topic ID) clears any
			// members read before it.
			all = append(all, r)
		}
		for _, producer := range slices.Sorted(maps.Keys(h.pending)) {
			all = append(all, pendingRecord(name, producer, h.pending[producer]))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(sh.producers)) {
		if x := sh.producers[id]; x.latest().State != "" {
			all = append(all, producerRecord(id, x.latest()))
		}
	}
	if len(all) == 0 {
		all = append(all, pendingRecord("", noProducer, nil)) // a snapshot needs at least one record, so add a no-op record
	}
	return splitBatches(all)
}

// Size limits for each record batch of a snapshot. A record that exceeds the byte limit is written in a batch of its
// own.
const (
	snapshotRecords = 500
	snapshotBytes   = 1 << 20
)

func splitBatches(all []record.Record) (out [][]record.Record) {
	begin, size := 0, 0
	for i, r := range all {
		if size += r.Size(); i > begin && (i-begin == snapshotRecords || size > snapshotBytes) {
			out = append(out, all[begin:i])
			begin, size = i, r.Size()
		}
	}
	return append(out, all[begin:])
}
