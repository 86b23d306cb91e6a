package commitlog

import (
	"io"

	"logbook/engine/internal/storage/disk"
	"logbook/engine/record"
)

// Logbook's legacy record formats, V0 and V1, have no checksums, so a partly written record followed by preallocated
// zeros can look valid after a crash. Recovery relies instead on the sync mark.
//
// If every append is fsynced (SyncAlways), recovery discards everything after that position. Each append must
// therefore also fsync the mark before it is acknowledged. Under other policies, later records may have been
// acknowledged, so recovery keeps those that are certainly complete.
//
// These formats also have no batches, so compaction leaves offset gaps. The checkpoint file is flagged as compacted
// before the first gap is stored.

// needsDurableMark reports whether each append must also fsync the sync mark, because crash recovery would discard
// everything after it.
func (l *Log) needsDurableMark() bool { return l.format != record.V2 && l.opt.Sync == SyncAlways }

// allowsUnsyncedTail reports whether the log uses a format without checksums (0 or 1) and acknowledges appends before
// fsyncing them.
func (l *Log) allowsUnsyncedTail() bool { return l.format != record.V2 && l.opt.Sync != SyncAlways }

// fsyncMarkIfNeeded makes the log's saved fsync position durable, if crash recovery would truncate the log there.
func (l *Log) fsyncMarkIfNeeded() error {
	if !l.needsDurableMark() {
		return nil
	}
	return l.sync.mark.file.Sync()
}

// tailLimit returns the file position at which crash recovery stops scanning the active segment. Kafka's v2 batches
// have checksums that reveal a torn write, so they are scanned to the end of the file.
func (l *Log) tailLimit(s *segment, t tailInfo, m syncMark) (int64, error) {
	limit := s.allocated
	switch {
	case l.format == record.V2:
	case m.unsyncedTail:
		return l.findPossiblyTorn(s, t, limit)
	default:
		limit = min(limit, t.durable)
	}
	return limit, nil
}

// findPossiblyTorn returns the position of the first unsynced frame that a crash may have left partly written. It
// returns limit if there is none.
func (l *Log) findPossiblyTorn(s *segment, t tailInfo, limit int64) (int64, error) {
	var sc scanner
	sc.reset(s.file, l.format, t.durable, limit)
	last, next := t.durable, t.next // position of the last frame, and the next expected offset
	endsInZero := false
	prefix := verifiedPrefix[l.format.Version()]
	for {
		at := sc.pos
		f, err := sc.next()
		if err != nil && err != io.EOF && !isFrameError(err) {
			return 0, err
		}
		if err != nil || l.checkFrame(f, next) != nil {
			break // stop at the invalid frame; recoverTail finds and handles it later
		}
		if hasZeroedSector(f.Bytes[prefix:], at+int64(prefix)) {
			return at, nil
		}
		last, next, endsInZero = at, f.NextOffset(), f.Bytes[len(f.Bytes)-1] == 0
	}
	// Preallocated space reads as zeros. If the last frame ends in a zero byte, its end may never have been written, so
	// treat it as torn.
	if endsInZero {
		return last, nil
	}
	return limit, nil
}

// hasZeroedSector reports whether b, located at the given file position, contains a sector that a crash may have left
// unwritten.
func hasZeroedSector(b []byte, position int64) bool {
	for at := 0; at < len(b); {
		end := at + int(disk.SectorBytes-(position+int64(at))%disk.SectorBytes)
		if end > len(b) {
			return false // only part of the last sector is in b, so it cannot be checked
		}
		if trimZeros(b[at:end]) == 0 {
			return true
		}
		at = end
	}
	return false
}

// verifiedPrefix is the number of leading bytes to skip, per format, when searching a record for the zeros left by a
// torn write. These bytes (the offset and, in V0, the length) are verified separately, and contain zeros even when
// intact.
var verifiedPrefix = map[record.Version]int{0: 12, 1: 8}

func isFrameError(err error) bool {
	_, ok := err.(*record.FrameError)
	return ok || err == io.ErrUnexpectedEOF
}

// allowGaps records in the checkpoint that offsets may have gaps. Call it before storing the first gap.
func (l *Log) allowGaps() error {
	l.compacted.Store(true)
	return l.saveSegmentList()
}
