package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Repair is a plan to salvage a corrupt log. PlanRepair creates it and Apply executes it.
//
// In Kafka's batch format (record.V2), corrupt batches are replaced with empty ones, so later records survive at their
// offsets. The legacy formats have no checksums to tell where valid data resumes, so the segment is truncated at the
// corruption. If that would leave an offset gap before the next segment, PlanRepair fails unless the log is compacted.
// The original of each changed file is kept as NAME.damaged.
type Repair struct {
	Dir    string
	Format record.Format
	Found  []string // problems found; empty if the log needs no repair
	Do     []string // actions that Apply will take
	Start  int64    // the repaired log holds the offsets [Start, End)
	End    int64
	Lost   []OffsetRange // offsets whose records cannot be read

	fs       vfs.FS
	meta     *logMeta // replacement for log.meta, or nil if it is intact
	adopted  bool     // Apache Kafka wrote the log, so offsets may have gaps and leader epochs may go backwards
	cp       checkpoint
	mark     syncMark
	rewrites []segmentRewrite
}

// OffsetRange is the offsets [From, To).
type OffsetRange struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// segmentRewrite is the planned new content of one segment.
type segmentRewrite struct {
	base   int64
	pieces []piece
}

// quarantineSuffix is added to the file names of a corrupt log's original files, which are kept for inspection.
const quarantineSuffix = ".damaged"

// PlanRepair scans a log and returns its problems and a repair plan. It changes nothing and takes no lock.
//
// format is the log's record format, and can usually be nil. It is needed only for a record.V0 or record.V1 log that
// has lost its log.meta file, because those formats cannot be recognized from the data.
//
// Errors: *NotALogError, and I/O errors.
func PlanRepair(fsys vfs.FS, dir string, format record.Format) (*Repair, error) {
	fsys = orOS(fsys)
	r := &Repair{Dir: dir, fs: fsys}
	l := &Log{dir: dir, fs: fsys}
	l.opt, _ = Options{FS: fsys}.withDefaults() // the defaults are always valid
	bases, err := l.listSegments()
	if err != nil {
		return nil, err
	}
	if err := r.planMeta(l, bases, format); err != nil {
		return nil, err
	}
	known, err := r.planCheckpoint(l)
	if err != nil {
		return nil, err
	}
	if err := r.planAdopted(known); err != nil {
		return nil, err
	}
	m, err := r.planMark(l, bases)
	if err != nil {
		return nil, err
	}
	if known && r.cp.Truncate != nil || r.cp.Reset != nil {
		if len(r.Found) > 0 {
			return nil, fmt.Errorf("commitlog: cannot repair %s: it has both corrupt files and an interrupted truncation or reset; "+
				"restore it from a replica or a backup", dir)
		}
		// A log truncation or reset was interrupted, but nothing is corrupt. The next Open finishes that operation, so
		// return an empty repair plan.
		r.Start, r.End = r.cp.Start, m.next
		return r, nil
	}
	if err := r.planSegments(l, bases, known, m); err != nil {
		return nil, err
	}
	if len(r.Found) == 0 {
		r.Do, r.rewrites = nil, nil
	}
	return r, nil
}

func (r *Repair) addProblem(format string, args ...any) {
	r.Found = append(r.Found, fmt.Sprintf(format, args...))
}
func (r *Repair) addAction(format string, args ...any) {
	r.Do = append(r.Do, fmt.Sprintf(format, args...))
}

// isMissingOrCorrupt distinguishes repairable problems from I/O errors.
func isMissingOrCorrupt(err error) bool { return errors.Is(err, fs.ErrNotExist) || isCorruption(err) }

func (r *Repair) planMeta(l *Log, bases []int64, format record.Format) error {
	var m logMeta
	err := readMetaFile(r.fs, l.path(metaName), &m)
	if err == nil && m.Version == 1 {
		if r.Format, err = record.ByVersion(m.Format); err != nil {
			return &NotALogError{Dir: r.Dir, Reason: err.Error()}
		}
		l.format, r.adopted = r.Format, m.Foreign
		l.id, _ = strconv.ParseUint(m.ID, 16, 64)
		return nil
	}
	if err != nil && !isMissingOrCorrupt(err) {
		return err
	}
	if len(bases) == 0 {
		return &NotALogError{Dir: r.Dir, Reason: "it contains neither a readable " + metaName + " nor a segment"}
	}
	r.addProblem("%s: %v", metaName, err)
	if format == nil {
		f, size, err := r.openSized(segmentPath(r.Dir, bases[0]))
		if err != nil {
			return err
		}
		defer f.Close()
		var sc scanner
		sc.reset(f, record.V2, 0, size)
		if first, err := readIntactFrame(&sc); err != nil {
			return err
		} else if first == nil {
			return &NotALogError{
				Dir: r.Dir, Reason: "its " + metaName + " is unreadable and the format cannot be detected from the first segment; specify format 0, 1 or 2",
			}
		}
		format = record.V2
	}
	r.Format, l.format = format, format
	r.meta = &logMeta{Version: 1, Format: format.Version(), ID: l.newLogID()}
	r.addAction("write a new %s with format %d", metaName, format.Version())
	return nil
}

func (r *Repair) planCheckpoint(l *Log) (known bool, err error) {
	err = readMetaFile(r.fs, l.path(checkpointName), &r.cp)
	if err == nil {
		err = r.cp.validate()
		known = err == nil
	} else if !isMissingOrCorrupt(err) {
		return false, err
	}
	if !known {
		r.cp = checkpoint{Version: 1, Epochs: []EpochStart{}}
		r.addProblem("%s: %v", checkpointName, err)
		r.addAction("rebuild %s from the segments; records deleted from the start of the first segment will reappear", checkpointName)
	}
	return known, nil
}

// planAdopted handles a log that was taken over from Apache Kafka. Such a log may have offset gaps, so any rebuilt
// metadata file must allow them.
//
// The log.meta file records whether a log came from Kafka. If that file is lost, the log is assumed to be from Kafka
// if its directory has Kafka-specific files or its checkpoint allows gaps.
func (r *Repair) planAdopted(checkpointKnown bool) error {
	if r.meta != nil && r.Format == record.V2 {
		names, err := r.fs.ReadDir(r.Dir)
		if err != nil {
			return err
		}
		r.adopted = r.cp.Compacted || slices.ContainsFunc(names, isKafkaFile)
		r.meta.Foreign = r.adopted
	}
	if r.adopted && !checkpointKnown {
		r.cp.Compacted = true
	}
	return nil
}

// isKafkaFile reports whether the file name is specific to Apache Kafka's partition directories.
func isKafkaFile(name string) bool {
	return name == "leader-epoch-checkpoint" || name == "partition.metadata" || strings.HasSuffix(name, ".timeindex")
}

func (r *Repair) planMark(l *Log, bases []int64) (syncMark, error) {
	m, corrupt, err := readMark(r.fs, l.path(markName))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errNoMark) {
		r.addProblem("%s: %v", markName, err)
		r.addAction("write a new %s that covers all intact frames", markName)
		return syncMark{segment: -1}, nil
	}
	if corrupt != nil {
		r.addAction("rewrite %s: %v", markName, corrupt)
	}
	return m, err
}

// planSegments scans the segments and plans how to rewrite the corrupt ones. It also computes the repaired log's
// checkpoint and sync mark.
func (r *Repair) planSegments(l *Log, bases []int64, known bool, m syncMark) error {
	if known {
		for len(bases) > 0 && bases[0] < r.cp.First {
			bases = bases[1:] // skip a segment that an interrupted retention did not finish deleting
		}
	}
	if len(bases) == 0 {
		return r.planEmpty(m, known)
	}
	if !known {
		r.cp.Start = bases[0]
	} else if bases[0] > r.cp.First {
		r.addProblem("the segments below offset %d are missing", bases[0])
		r.Lost = append(r.Lost, OffsetRange{r.cp.Start, max(r.cp.Start, bases[0])})
		r.addAction("set the log start offset to %d", max(r.cp.Start, bases[0]))
	}
	r.cp.First, r.cp.Start = bases[0], max(r.cp.Start, bases[0])
	s := salvager{Repair: r, epochs: r.cp.Epochs, checkpointKnown: known, listed: r.cp.Segments, missing: -1}
	closed := r.cp.Segments
	r.cp.Segments = nil
	// If the checkpoint lists the last segment file as closed, then the active segment's file is missing.
	if n := len(closed); n > 0 && closed[n-1].Base == bases[len(bases)-1] {
		s.missing = closed[n-1].End
		bases = append(bases, s.missing)
		r.addProblem("the last segment is missing (base offset %d)", s.missing)
		r.addAction("create a new active segment")
	}
	for i, base := range bases {
		to := int64(-1) // the active segment has no fixed end offset
		if i+1 < len(bases) {
			to = bases[i+1]
		}
		p, err := s.planSegment(base, to, m)
		if err != nil {
			return err
		}
		if to >= 0 {
			r.cp.Segments = append(r.cp.Segments, closedSegment{Base: base, End: to, Bytes: p.patch.size, Transactional: p.patch.transactional})
			if i < len(closed) && closed[i].Base == base && closed[i].Bytes != p.fileSize && closed[i].Compacted == nil && p.patch.size == p.fileSize {
				r.addProblem("%s has %d bytes, but the checkpoint records %d", SegmentName(base)+logSuffix, p.fileSize, closed[i].Bytes)
			}
		} else {
			r.mark = syncMark{seq: m.seq + 2, segment: base, position: p.patch.size, next: p.next, unsyncedTail: m.unsyncedTail}
			r.End = p.next
		}
	}
	r.Start = r.cp.Start
	r.cp.Epochs = s.epochs
	if r.cp.Epochs == nil {
		r.cp.Epochs = []EpochStart{}
	}
	return nil
}

// planEmpty plans the repair of a log that has lost all its segments. The log restarts empty at its last known end
// offset, so that no offset is reused.
func (r *Repair) planEmpty(m syncMark, known bool) error {
	end := max(m.next, r.cp.Start)
	for _, s := range r.cp.Segments {
		end = max(end, s.End)
	}
	if end == 0 && !known {
		return &NotALogError{Dir: r.Dir, Reason: "all segments are missing and the log end offset is unknown"}
	}
	r.addProblem("all segments are missing; the log end offset was at least %d", end)
	r.addAction("create an empty segment at offset %d, so that no offset is reused", end)
	r.Lost = append(r.Lost, OffsetRange{r.cp.Start, end})
	r.cp = checkpoint{Version: 1, Start: end, First: end, Epochs: r.cp.Epochs, Compacted: r.cp.Compacted}
	r.mark = syncMark{seq: m.seq + 2, segment: end, next: end, unsyncedTail: m.unsyncedTail}
	r.rewrites = append(r.rewrites, segmentRewrite{base: end})
	r.Start, r.End = end, end
	return nil
}

// Apply executes the plan. The log must not be open. After an interruption it is safe to plan and apply again.
//
// Errors: *LockedError, and I/O errors.
func (r *Repair) Apply() error {
	if len(r.Found) == 0 {
		return nil
	}
	l := &Log{dir: r.Dir, fs: r.fs}
	names, err := r.fs.ReadDir(r.Dir)
	if err != nil {
		return err
	}
	if err := l.acquireLock(names); err != nil {
		return err
	}
	defer l.lock.Close()
	for _, w := range r.rewrites {
		path := segmentPath(r.Dir, w.base)
		if err := r.quarantineCopy(path); err != nil {
			return err
		}
		if err := r.replaceSegment(path, w.pieces); err != nil {
			return err
		}
	}
	// Remove the indexes, producer snapshots and compaction progress, which the log rebuilds from the segments.
	for _, name := range names {
		if strings.HasSuffix(name, indexSuffix) || strings.HasSuffix(name, snapshotSuffix) || name == cleanedName {
			if err := r.fs.Remove(l.path(name)); err != nil {
				return err
			}
		}
	}
	if r.meta != nil {
		if err := r.quarantineCopy(l.path(metaName)); err != nil {
			return err
		}
		if err := writeMetaFile(r.fs, l.path(metaName), *r.meta); err != nil {
			return err
		}
	}
	for _, name := range []string{checkpointName, markName} {
		if err := r.quarantineCopy(l.path(name)); err != nil {
			return err
		}
	}
	b := make([]byte, markFileSize)
	slot := r.mark.encode(nil)
	copy(b, slot)
	copy(b[markSlotGap:], slot)
	if err := vfs.WriteFileAtomic(r.fs, l.path(markName), b); err != nil {
		return err
	}
	return writeMetaFile(r.fs, l.path(checkpointName), r.cp)
}

// openSized opens a file for reading and returns its size.
func (r *Repair) openSized(path string) (vfs.File, int64, error) {
	f, err := r.fs.OpenRead(path)
	if err != nil {
		return nil, 0, err
	}
	size, err := f.Size()
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, size, nil
}

// quarantineCopy copies a file to NAME.damaged, or to NAME.damaged-2 and so on if that exists.
func (r *Repair) quarantineCopy(path string) error {
	f, size, err := r.openSized(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	names, err := r.fs.ReadDir(r.Dir)
	if err != nil {
		return err
	}
	name := quarantineName(names, filepath.Base(path))
	if err := writePieces(r.fs, filepath.Join(r.Dir, name), f, []piece{{to: size}}); err != nil {
		return err
	}
	return r.fs.SyncDir(r.Dir)
}
