package commitlog

// The checkpoint lists every closed segment, so writing it for each roll, rewrite or merge would take
// quadratic time. Those changes share a write until they have cost about as much as that write does.
// A log of up to 64 segments, or of large ones, still writes it every time.

const (
	// blockBytes is the least that a file costs on disk.
	blockBytes = 4 << 10
	// entryBytes is about the size of a segment's entry in the checkpoint.
	entryBytes = 64
)

// segmentWork returns the cost of writing a segment of the given size, in bytes.
func segmentWork(size int64) int64 { return max(size, blockBytes) }

// isWorthCheckpoint reports whether work is at least the size of a checkpoint that lists n segments.
func isWorthCheckpoint(work int64, n int) bool { return work >= int64(n)*entryBytes }

// saveSegmentListIfDue writes the checkpoint if it lacks enough rolls and merges, which Open would
// have to scan. l.writeMu must be held.
func (l *Log) saveSegmentListIfDue() error {
	if !isWorthCheckpoint(l.unlistedWork, len(l.segments)) {
		return nil
	}
	return l.saveSegmentList()
}

// flushSegmentList writes the checkpoint if it lacks a roll or merge. l.writeMu must be held.
func (l *Log) flushSegmentList() error {
	if l.unlistedWork == 0 {
		return nil
	}
	return l.saveSegmentList()
}

// saveSegmentList writes the checkpoint, and poisons the log if that fails. l.writeMu must be held.
func (l *Log) saveSegmentList() error {
	if err := l.writeCheckpoint(nil); err != nil {
		return l.poisonAndWrap(err)
	}
	return nil
}
