package commitlog

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"logbook/engine/internal/storage/disk"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

const (
	metaName       = "log.meta"
	checkpointName = "checkpoint"
	markName       = "mark"
)

// Recovery describes the crash recovery that Open performed.
type Recovery struct {
	Clean        bool   // the log was closed cleanly: nothing was scanned
	ScannedBytes int64  // bytes of frames read to find the log end
	CutFile      string // segment whose torn tail was truncated, if any
	CutAt        int64  // byte position of the truncation
	CutBytes     int64  // bytes discarded, excluding trailing zeros
	CutBatches   int    // intact batches among the discarded bytes (record.V2 only)
	CutBackup    string // file that keeps the discarded bytes if they hold an intact batch; see Asides
	MarkDamage   string // set if one of the two stored copies of the sync mark is torn or corrupt
	// Leftovers counts the segment files that an interrupted retention, compaction or repair left.
	// Strict keeps those that no merge replaced.
	Leftovers int
}

// Recovery returns the result of the recovery that Open performed.
func (l *Log) Recovery() Recovery { return l.recovery }

// open locks and recovers the log:
//
//  1. Read the checkpoint. If there is none, create a new log.
//  2. Read the sync mark.
//  3. Complete an interrupted truncation or reset.
//  4. Complete interrupted merges, open the segments and check that they are contiguous up to the mark.
//  5. Scan the active segment for the log end, truncate a torn tail and fsync the rest.
//  6. Reconcile the log start offset and the leader epochs with the log end.
//  7. Verify every frame if Options.Verify is set.
//
// On failure the caller must call closeFiles.
func (l *Log) open() error {
	if err := l.openDir(); err != nil {
		return err
	}
	l.compactionState.Store(new(l.readCompactionState()))
	var c checkpoint
	err := readMetaFile(l.fs, l.path(checkpointName), &c)
	if errors.Is(err, fs.ErrNotExist) {
		return l.create()
	}
	if err != nil {
		return err
	}
	if err := c.validate(); err != nil {
		return &CorruptionError{File: l.path(checkpointName), Position: -1, Offset: -1, Err: err,
			Reason: "the checkpoint is inconsistent", Remedy: remedyRepair(l.dir)}
	}
	l.start = c.Start
	l.epochs.Store(&c.Epochs)
	l.compacted.Store(c.Compacted)
	m, err := l.openMark()
	if err != nil {
		return err
	}
	if c.Truncate != nil {
		to := *c.Truncate
		if m, err = l.finishTruncation(&c); err != nil && !isCorruption(err) {
			return l.openUnfinished(&c, to, err)
		}
		if err != nil {
			return err
		}
	}
	if c.Reset != nil {
		if m, err = l.finishReset(&c); err != nil {
			return err
		}
	}
	tail, err := l.openSegments(&c, m)
	if err != nil {
		return err
	}
	if err := l.recoverTail(tail, m); err != nil {
		return err
	}
	if err := l.clampStartOffset(); err != nil {
		return err
	}
	if err := l.recoverEpochs(); err != nil {
		return err
	}
	if l.poisonErr == nil {
		_ = l.flushSegmentList() // a failure poisons the log, which can still be read
	}
	if l.opt.Verify {
		return l.verifyOnOpen()
	}
	return nil
}

// openDir validates or creates the directory and its log.meta, and takes the lock.
func (l *Log) openDir() error {
	names, err := l.fs.ReadDir(l.dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := l.fs.MkdirAll(l.dir); err != nil {
			return fmt.Errorf("commitlog: creating the log directory: %w", err)
		}
	case errors.Is(err, syscall.ENOTDIR):
		return &NotALogError{Dir: l.dir, Reason: err.Error()}
	case err != nil:
		return fmt.Errorf("commitlog: opening the log in %s: %w", l.dir, err)
	}
	var m logMeta
	err = readMetaFile(l.fs, l.path(metaName), &m)
	isNew := errors.Is(err, fs.ErrNotExist)
	if isNew {
		if name := signOfLog(l.dir, names); name != "" {
			return &CorruptionError{File: l.path(metaName), Position: -1, Offset: -1, Remedy: remedyRepair(l.dir),
				Reason: "the file is missing, although " + name + " shows that the directory held a log"}
		}
		for _, name := range names {
			if name != LockName && !strings.HasSuffix(name, vfs.TempSuffix) && !isQuarantined(name) {
				return &NotALogError{Dir: l.dir, Reason: fmt.Sprintf("it contains %s but no %s", name, metaName)}
			}
		}
		m = logMeta{Version: 1, Format: 2, ID: l.newLogID()}
		if l.opt.Format != nil {
			m.Format = l.opt.Format.Version()
		}
	} else if err != nil {
		return err
	}
	if m.Version != 1 {
		return &NotALogError{Dir: l.dir, Reason: fmt.Sprintf("%s has unsupported version %d (want 1)", metaName, m.Version)}
	}
	if l.format, err = record.ByVersion(m.Format); err != nil {
		return &NotALogError{Dir: l.dir, Reason: err.Error()}
	}
	if l.id, err = strconv.ParseUint(m.ID, 16, 64); err != nil {
		return &NotALogError{Dir: l.dir, Reason: fmt.Sprintf("%s has invalid log ID %q", metaName, m.ID)}
	}
	l.adopted = m.Foreign
	if l.opt.Format != nil && l.opt.Format != l.format {
		return &FormatMismatchError{Dir: l.dir, Stored: int(m.Format), Wanted: int(l.opt.Format.Version())}
	}
	if err := l.acquireLock(names); err != nil {
		return err
	}
	l.removeTempSegments(names)
	l.torn.all = findTornCopies(names)
	if isNew {
		if err := writeMetaFile(l.fs, l.path(metaName), m); err != nil {
			return fmt.Errorf("commitlog: creating the log: %w", err)
		}
	}
	return nil
}

// signOfLog returns the name of a file that a new log writes only after log.meta, or "" if dir has
// none. Other programs also write files that end in .log, so a segment counts only in a directory
// that is named like a partition. An interrupted deletion can leave nothing else there.
func signOfLog(dir string, names []string) string {
	isPartition := partitionDir.MatchString(filepath.Base(dir))
	for _, name := range names {
		isOwn := name == checkpointName || name == markName || name == disk.RepairMarker
		if isOwn || isPartition && strings.HasSuffix(name, logSuffix) {
			return name
		}
	}
	return ""
}

// removeTempSegments deletes the temporary files of an interrupted compaction or repair, each of which can be as large
// as a segment.
func (l *Log) removeTempSegments(names []string) {
	for _, name := range names {
		if l.opt.Recovery == Strict || !strings.HasSuffix(name, logSuffix+vfs.TempSuffix) {
			continue
		}
		if err := l.fs.Remove(l.path(name)); err != nil {
			l.opt.Logger.Warn("cannot remove a temporary segment file; it only wastes disk space",
				"file", l.path(name), "error", err)
			continue
		}
		l.recovery.Leftovers++
	}
}

// newLogID returns an ID for a new log. It should be unique but need not be unpredictable.
func (l *Log) newLogID() string {
	h := fnv.New64a()
	fmt.Fprintf(h, "%s %d", l.dir, l.opt.Now().UnixNano())
	return fmt.Sprintf("%016x", h.Sum64())
}

// create initializes a new log. The checkpoint is written last: until it exists no append has been acknowledged, so
// creation can simply restart after a crash.
func (l *Log) create() error {
	names, err := l.fs.ReadDir(l.dir)
	if err != nil {
		return err
	}
	first := SegmentName(0) + logSuffix
	for _, name := range names {
		switch {
		case name == LockName, name == metaName, name == markName, name == first,
			strings.HasSuffix(name, vfs.TempSuffix), isQuarantined(name):
		default:
			return &CorruptionError{
				File: l.path(checkpointName), Position: -1, Offset: -1, Remedy: remedyRepair(l.dir),
				Reason: "the file is missing, although " + name + " shows that the log is not new",
			}
		}
	}
	if slices.Contains(names, markName) {
		if err := l.checkMarkUnused(); err != nil {
			return err
		}
	}
	l.epochs.Store(&[]EpochStart{})
	s, err := l.createSegment(0)
	if err != nil {
		return wrapCreate(err)
	}
	l.segments, l.active = []*segment{s}, s
	if slices.Contains(names, markName) {
		if err := l.fs.Remove(l.path(markName)); err != nil {
			return wrapCreate(err)
		}
	}
	l.sync.mark, err = createMarkFile(l.fs, l.path(markName), syncMark{unsyncedTail: l.allowsUnsyncedTail()})
	if err != nil {
		return wrapCreate(err)
	}
	if err := l.syncDirs(); err != nil {
		return wrapCreate(err)
	}
	l.recovery.Clean = true
	return wrapCreate(l.writeCheckpoint(nil))
}

// syncDirs fsyncs the log's directory and its parent, in case the process that created it was killed before doing so.
func (l *Log) syncDirs() error {
	parent := filepath.Dir(l.dir)
	if err := l.fs.MkdirAll(parent); err != nil {
		return err
	}
	// The log's directory may be a mount point in a read-only parent. If its own file system is read-only, the second
	// fsync reports that.
	if err := l.fs.SyncDir(parent); err != nil && !disk.IsReadOnly(err) {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

// checkMarkUnused decides whether a missing checkpoint file is harmless. If the sync mark is still at offset 0 and was
// written at most once, or is invalid, a crash merely interrupted the log's creation and it returns nil. Otherwise the
// checkpoint was lost, and it returns a *CorruptionError.
func (l *Log) checkMarkUnused() error {
	m, _, err := readMark(l.fs, l.path(markName))
	if isAccessError(err) {
		return fmt.Errorf("commitlog: reading the log's sync mark: %w", err)
	}
	if err != nil || m.seq <= 1 && m.next == 0 {
		return nil // the log was never used, or a crash interrupted its creation
	}
	return &CorruptionError{File: l.path(checkpointName), Position: -1, Offset: m.next, Remedy: remedyRepair(l.dir),
		Reason: fmt.Sprintf("the file is missing, "+
			"although the sync mark shows that records below offset %d were acknowledged", m.next)}
}

func wrapCreate(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("commitlog: creating the log: %w", err)
}

func (l *Log) openMark() (syncMark, error) {
	name := l.path(markName)
	m, slotErr, err := readMark(l.fs, name)
	if isAccessError(err) {
		return m, fmt.Errorf("commitlog: reading the log's sync mark: %w", err)
	}
	if err != nil {
		return m, &CorruptionError{
			File: name, Position: -1, Offset: -1, Remedy: remedyRepair(l.dir), Err: err,
			Reason: "the sync mark cannot be read, so lost records could not be detected",
		}
	}
	if slotErr != nil {
		l.recovery.MarkDamage = slotErr.Error()
		l.opt.Logger.Warn("one copy of the sync mark is torn or corrupt; using the newest valid copy",
			"file", name, "error", slotErr)
	}
	f, err := l.fs.Open(name)
	if err != nil {
		return m, fmt.Errorf("commitlog: opening the sync mark: %w", err)
	}
	l.sync.mark = &markFile{file: f, last: m}
	return m, nil
}

// tailInfo describes the end of the log, which crash recovery still has to scan.
type tailInfo struct {
	durable         int64 // bytes of the active segment known to be durable
	next            int64 // offset of the first record after the fsynced part of the active segment
	staleCheckpoint bool  // true if some closed segments are not yet listed in the checkpoint file
	staleIndex      bool  // the active segment's index file is unusable

	unlisted     int   // position in Log.segments of the first segment that is not listed in the checkpoint file
	markSegment  int64 // base offset of the segment that contains the sync mark
	markPosition int64 // last fsynced byte position in that segment
}

// openSegments opens every segment and checks that they cover the offsets from the log start offset to the sync
// mark without a gap.
func (l *Log) openSegments(c *checkpoint, m syncMark) (tailInfo, error) {
	bases, err := l.listSegments()
	if err != nil {
		return tailInfo{}, err
	}
	end := c.First
	if n := len(c.Segments); n > 0 {
		end = c.Segments[n-1].End
	}
	if bases, err = l.removeExpiredSegments(bases, c.First); err != nil {
		return tailInfo{}, err
	}
	if bases, err = l.finishMerges(c, bases); err != nil {
		return tailInfo{}, err
	}
	listed := make(map[int64]bool, len(c.Segments))
	for _, s := range c.Segments {
		if _, found := slices.BinarySearch(bases, s.Base); !found || listed[s.Base] {
			return tailInfo{}, l.missingSegmentError(s.Base, "the checkpoint lists it")
		}
		listed[s.Base] = true
		seg, err := l.openSegment(s.Base)
		if err != nil {
			return tailInfo{}, err
		}
		if s.Compacted != nil && seg.allocated == *s.Compacted {
			// Compaction replaced the segment file but crashed before it updated the checkpoint. Accept the new size.
			s.Bytes = seg.allocated
		}
		if seg.allocated != s.Bytes {
			return tailInfo{}, &CorruptionError{File: seg.path, Position: min(seg.allocated, s.Bytes), Offset: -1,
				Remedy: remedyRepair(l.dir),
				Reason: fmt.Sprintf("the closed segment has %d bytes, expected %d", seg.allocated, s.Bytes)}
		}
		seg.size, seg.end, seg.transactional = s.Bytes, s.End, s.Transactional || l.adopted
	}
	bases = slices.DeleteFunc(bases, func(base int64) bool { return listed[base] })
	if len(bases) == 0 {
		return tailInfo{}, l.missingSegmentError(max(end, m.segment), "the log has no active segment")
	}
	return l.openUnlisted(bases, end, m)
}

// openUnlisted opens the segments that the checkpoint does not list: the active one, and any that rolled since it was
// written.
func (l *Log) openUnlisted(bases []int64, end int64, m syncMark) (tailInfo, error) {
	t := tailInfo{
		next: bases[0], staleCheckpoint: len(bases) > 1, unlisted: len(l.segments),
		markSegment: m.segment, markPosition: m.position,
	}
	if bases[0] != end {
		if bases[0] < end {
			return t, &CorruptionError{File: segmentPath(l.dir, bases[0]), Position: -1, Offset: -1, Remedy: remedyRepair(l.dir),
				Reason: fmt.Sprintf("the segment overlaps the one that ends at offset %d", end)}
		}
		return t, l.missingSegmentError(end, fmt.Sprintf("the next segment starts at offset %d", bases[0]))
	}
	if last := bases[len(bases)-1]; m.segment > last {
		return t, l.missingSegmentError(m.segment, "the sync mark refers to it")
	}
	for i, base := range bases {
		seg, err := l.openSegment(base)
		if err != nil {
			return t, err
		}
		if i == len(bases)-1 {
			t.next = base
			if m.segment == base {
				t.durable, t.next = m.position, m.next
			}
			break
		}
		// Rebuild this closed segment's index, and check that its records reach the next segment's base offset. A segment is
		// fsynced before it rolls, so a gap means lost data rather than a torn write.
		seg.index = l.newIndex(base)
		if _, err := l.extendIndex(seg, seg.index, seg.allocated); err != nil {
			return t, err
		}
		if seg.index.next != bases[i+1] {
			return t, l.missingSegmentError(seg.index.next, fmt.Sprintf("the next segment starts at offset %d", bases[i+1]))
		}
		seg.size, seg.end = seg.allocated, seg.index.next
	}
	l.active = l.segments[len(l.segments)-1]
	return t, nil
}

func (l *Log) missingSegmentError(base int64, cause string) error {
	return &CorruptionError{File: segmentPath(l.dir, base), Position: -1, Offset: base, Remedy: remedyRepair(l.dir),
		Reason: "the segment is missing: " + cause, Err: fs.ErrNotExist}
}

func (l *Log) openSegment(base int64) (*segment, error) {
	s := &segment{base: base, end: base, path: segmentPath(l.dir, base)}
	f, err := l.fs.Open(s.path)
	if err != nil {
		return nil, fmt.Errorf("commitlog: opening a segment: %w", err)
	}
	s.file = f
	l.segments = append(l.segments, s)
	s.allocated, err = f.Size()
	return s, err
}

// listSegments returns the base offsets of all log files, in order.
func (l *Log) listSegments() ([]int64, error) {
	names, err := l.fs.ReadDir(l.dir)
	if err != nil {
		return nil, err
	}
	var bases []int64
	for _, name := range names {
		number, ok := strings.CutSuffix(name, logSuffix)
		if !ok {
			continue
		}
		base, err := strconv.ParseInt(number, 10, 64)
		if err != nil || SegmentName(base) != number {
			return nil, &CorruptionError{File: l.path(name), Position: -1, Offset: -1,
				Reason: "invalid segment file name (want 20 digits)", Remedy: "move it out of the log's directory"}
		}
		bases = append(bases, base)
	}
	return bases, nil
}

// removeExpiredSegments deletes the segments whose base offset is below firstBase. They remain if a crash interrupts
// retention after it has updated the checkpoint.
func (l *Log) removeExpiredSegments(bases []int64, firstBase int64) ([]int64, error) {
	for len(bases) > 0 && bases[0] < firstBase {
		l.recovery.Leftovers++
		if l.opt.Recovery != Strict {
			if err := removeSegment(l.fs, segmentPath(l.dir, bases[0])); err != nil {
				return nil, fmt.Errorf("commitlog: removing a segment below the log start offset: %w", err)
			}
		}
		bases = bases[1:]
	}
	return bases, nil
}

func removeSegment(fsys vfs.FS, path string) error {
	s := segment{path: path}
	if err := fsys.Remove(s.indexPath()); err != nil && !isNotExist(err) {
		return err
	}
	return fsys.Remove(path)
}
