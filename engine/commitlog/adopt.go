package commitlog

import (
	"fmt"
	"io"
	"slices"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Adopt turns an Apache Kafka partition directory into a log by scanning its segments and writing the metadata files
// that Open needs. It does not modify the segments. startOffset is the log start offset, or 0 for the first segment's
// base offset. syncedOffset is the offset up to which the log is known to be fsynced, or 0; a shorter log is corrupt.
//
// An adopted log may have offset gaps between batches, as Kafka's compaction leaves them. Its segments are not
// preallocated, so that Kafka and its tools can read them at any time. A torn tail is left for Open to recover.
//
// Errors: *NotALogError (no segments, or already adopted), *CorruptionError.
func Adopt(fsys vfs.FS, dir string, startOffset, syncedOffset int64) error {
	fsys = orOS(fsys)
	l := &Log{dir: dir, fs: fsys, format: record.V2, adopted: true}
	l.opt, _ = Options{FS: fsys}.withDefaults() // the defaults are always valid
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return &NotALogError{Dir: dir, Reason: err.Error()}
	}
	if slices.Contains(names, metaName) {
		return &NotALogError{Dir: dir, Reason: "it is already adopted and contains " + metaName}
	}
	bases, err := l.listSegments()
	if err != nil {
		return err
	}
	if len(bases) == 0 {
		return &NotALogError{Dir: dir, Reason: "it contains no segment files"}
	}
	cp := checkpoint{Version: 1, First: bases[0], Start: max(startOffset, bases[0]), Compacted: true}
	a := adoption{log: l, next: bases[0], cp: cp}
	for i, base := range bases {
		if err := a.scanSegment(base, i == len(bases)-1); err != nil {
			return err
		}
		if i > 0 {
			a.cp.Segments[i-1].End = base
		}
	}
	last := bases[len(bases)-1]
	a.cp.Segments = a.cp.Segments[:len(bases)-1]
	if a.cp.Start > max(a.next, last) {
		return &CorruptionError{File: segmentPath(dir, last), Position: -1, Offset: a.next, Remedy: remedyForeign,
			Reason: fmt.Sprintf("log start offset %d is beyond the log end offset", startOffset)}
	}
	if a.next < syncedOffset {
		return logTooShortError(segmentPath(dir, last), a.next, syncedOffset)
	}
	// Remove any sync mark that an interrupted import left behind.
	if slices.Contains(names, markName) {
		if err := fsys.Remove(l.path(markName)); err != nil {
			return wrapCreate(err)
		}
	}
	// Set the sync mark to the start of the last segment, so that Open scans that whole segment.
	m, err := createMarkFile(fsys, l.path(markName), syncMark{segment: last, next: last})
	if err != nil {
		return wrapCreate(err)
	}
	if err := m.file.Close(); err != nil {
		return wrapCreate(err)
	}
	if err := writeMetaFile(fsys, l.path(checkpointName), a.cp); err != nil {
		return wrapCreate(err)
	}
	meta := logMeta{Version: 1, Format: record.V2.Version(), ID: l.newLogID(), Foreign: true}
	return wrapCreate(writeMetaFile(fsys, l.path(metaName), meta))
}

func logTooShortError(file string, end, synced int64) error {
	return &CorruptionError{File: file, Position: -1, Offset: end, Remedy: remedyForeign,
		Reason: fmt.Sprintf("the log ends at offset %d, but was fsynced up to offset %d", end, synced)}
}

// adoption collects segment sizes and leader epochs while Adopt scans an Apache Kafka partition directory.
type adoption struct {
	log  *Log
	cp   checkpoint
	next int64 // the lowest offset that the next batch may have
}

// scanSegment validates a segment and records its size and leader epochs.
func (a *adoption) scanSegment(base int64, last bool) error {
	path := segmentPath(a.log.dir, base)
	f, err := a.log.fs.OpenRead(path)
	if err != nil {
		return fmt.Errorf("commitlog: opening a segment: %w", err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	if a.next > base {
		return &CorruptionError{File: path, Position: -1, Offset: base, Remedy: remedyForeign,
			Reason: fmt.Sprintf("the segment overlaps the previous one, which ends at offset %d", a.next)}
	}
	a.next = base
	a.cp.Segments = append(a.cp.Segments, closedSegment{Base: base, Bytes: size})
	var sc scanner
	for sc.reset(f, record.V2, 0, size); ; {
		at := sc.pos
		frame, err := sc.next()
		if err == io.EOF {
			return nil
		}
		if err == nil && frame.BaseOffset < a.next {
			err = &sequenceError{fmt.Sprintf("base offset is %d, expected at least %d", frame.BaseOffset, a.next)}
		}
		if err != nil {
			s := salvager{Repair: &Repair{Format: record.V2}}
			if _, found, rerr := s.findNextBatch(f, size, at, a.next, -1); rerr != nil {
				return rerr
			} else if last && found == nil {
				return nil // the segment ends in a partial write, which Open truncates later
			}
			return a.log.wrapScanError(path, at, a.next, err)
		}
		a.cp.Epochs = appendEpoch(a.cp.Epochs, frame)
		a.next = frame.NextOffset()
	}
}

// appendEpoch adds f's leader epoch to epochs if f starts a new one. As in Kafka, an epoch that goes backwards replaces
// all entries at or above it.
func appendEpoch(epochs []EpochStart, f *record.Frame) []EpochStart {
	if n := len(epochs); f.LeaderEpoch <= 0 || n > 0 && epochs[n-1].Epoch == f.LeaderEpoch {
		return epochs
	}
	for len(epochs) > 0 && epochs[len(epochs)-1].Epoch >= f.LeaderEpoch {
		epochs = epochs[:len(epochs)-1]
	}
	return append(epochs, EpochStart{Epoch: f.LeaderEpoch, Start: f.BaseOffset})
}

// Adopted reports whether the log began as an Apache Kafka partition; see Adopt.
func (l *Log) Adopted() bool { return l.adopted }
