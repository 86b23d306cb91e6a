package commitlog

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Repair is a plan to salvage a corrupt log. PlanRepair creates it and Apply executes it.
//
// In Kafka's batch format (record.V2), corrupt batches are replaced with empty ones, so later records survive at their
// offsets. The legacy formats have no checksums to tell where valid data resumes, so records are lost up to the next
// one that the segment's index locates. If there is none and that would leave an offset gap before the next segment,
// PlanRepair fails unless the log is compacted. The original of each changed file is kept as NAME.damaged.
//
// A repair keeps every record that Open would recover, including those that only the broker's journal holds. It treats
// a torn write at the end of the log as Open does, and does not count its unsynced records as lost.
//
// A repair that gives up records, or cannot tell whether the first segments are lost, leaves a marker
// file. A broker then copies a replicated partition from another replica again.
type Repair struct {
	Dir    string
	Format record.Format
	Found  []string // problems found; empty if the log needs no repair
	Do     []string // actions that Apply will take
	Start  int64    // the repaired log holds the offsets [Start, End)
	End    int64
	Lost   []OffsetRange // offsets whose records cannot be read

	fs       vfs.FS   // the file system that Apply changes
	replayed vfs.FS   // fs as it will be once the broker's journal has been replayed
	markLags bool     // one copy of the sync mark is corrupt, and the other may be older
	tornTail bool     // one of the problems is a torn write
	meta     *logMeta // replacement for log.meta, or nil if it is intact
	adopted  bool     // Apache Kafka wrote the log, so offsets may have gaps and leader epochs may go backwards
	cp       checkpoint
	mark     syncMark
	rewrites []segmentRewrite

	// replaced has the segments that an interrupted merge has left, and merged is the checkpoint
	// without them.
	replaced []int64
	merged   checkpoint

	// startUnknown is true if, without the checkpoint, lost segments cannot be told from deleted ones.
	startUnknown bool

	syncedBytes map[int64]int64 // during a truncation, the least size of each segment, by base offset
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

// PlanRepair scans a log and returns its problems and a repair plan. It changes nothing and holds no lock. If the log
// belongs to a broker that crashed, the broker's journal is first replayed in memory. The log may be open, and its
// latest appends may then be left out.
//
// format is the log's record format, and can usually be nil. It is needed only for a record.V0 or record.V1 log that
// has lost its log.meta file, because those formats cannot be recognized from the data.
//
// Errors: *NotALogError (also for another system's files), a journal that cannot be replayed, and I/O errors.
func PlanRepair(fsys vfs.FS, dir string, format record.Format) (*Repair, error) {
	return newReplayView(fsys).planRepair(dir, format)
}

// PlanRepairs is like PlanRepair for each directory in turn, but reads a journal that the logs share only once. With an
// error it yields a plan in which only Dir is set.
func PlanRepairs(fsys vfs.FS, dirs []string, format record.Format) iter.Seq2[*Repair, error] {
	return func(yield func(*Repair, error) bool) {
		view := newReplayView(fsys)
		for _, dir := range dirs {
			r, err := view.planRepair(dir, format)
			if !yield(cmp.Or(r, &Repair{Dir: dir}), err) {
				return
			}
		}
	}
}

func (v *replayView) planRepair(dir string, format record.Format) (*Repair, error) {
	if err := checkWrittenByLogbook(v.fs, dir); err != nil {
		return nil, err
	}
	replayed, err := v.replayJournalOf(dir)
	if err != nil {
		return nil, err
	}

	var r *Repair
	err = scanUntilStable(replayed, dir, func() ([]string, error) {
		r = &Repair{Dir: dir, fs: v.fs, replayed: replayed}
		err := r.plan(format)
		return r.damagedPlaces(), err
	})
	if err != nil {
		return nil, err
	}
	if len(r.Found) == 0 {
		r.Do, r.rewrites = nil, nil
		v.reportAltered(r)
	}
	return r, nil
}

// damagedPlaces returns the first clause of each problem, which says where the problem is. The rest
// can have sizes and offsets that grow with a live log.
func (r *Repair) damagedPlaces() (places []string) {
	for _, problem := range r.Found {
		if i := strings.IndexAny(problem, ":,;"); i >= 0 {
			problem = problem[:i]
		}
		places = append(places, problem)
	}
	return places
}

func (r *Repair) plan(format record.Format) error {
	l := &Log{dir: r.Dir, fs: r.replayed}
	l.opt, _ = Options{FS: r.replayed}.withDefaults() // the defaults are always valid
	bases, err := l.listSegments()
	if err != nil {
		return err
	}
	if err := r.planMeta(l, bases, format); err != nil {
		return err
	}
	if r.meta == nil && r.isHalfCreated(l) {
		return nil
	}
	known, err := r.planCheckpoint(l)
	if err != nil {
		return err
	}
	if err := r.planAdopted(known); err != nil {
		return err
	}
	m, err := r.planMark(l)
	if err != nil {
		return err
	}
	bases, err = l.listLiveSegments() // the checkpoint and the mark may name newer segments
	if err != nil {
		return err
	}
	// An interrupted reset or truncation stays in the checkpoint, and the next Open finishes it. Only the records that
	// it keeps are examined.
	if to := r.cp.Reset; to != nil {
		r.Start, r.End, r.mark = *to, *to, syncMark{seq: m.seq + 2, segment: *to, next: *to, unsyncedTail: m.unsyncedTail}
		return nil
	}
	if to := r.cp.Truncate; to != nil {
		r.syncedBytes = map[int64]int64{}
		for _, s := range r.cp.Segments {
			r.syncedBytes[s.Base] = s.Bytes
		}
		r.syncedBytes[m.segment] = m.position // the truncation lowers the mark before it shortens the file
		bases = slices.DeleteFunc(bases, func(base int64) bool { return base > *to })
		r.cp.Segments = slices.DeleteFunc(r.cp.Segments, func(s closedSegment) bool { return s.End > *to })
		m = syncMark{seq: m.seq, segment: -1, next: *to, unsyncedTail: m.unsyncedTail}
	}
	l.compacted.Store(r.cp.Compacted)
	l.adopted = r.adopted
	l.epochs.Store(new(r.cp.Epochs))
	if bases, r.replaced, err = l.resolveMerges(&r.cp, bases); err != nil {
		return err
	}
	r.merged = r.cp
	r.merged.Segments = slices.Clone(r.cp.Segments)

	err = r.planSegments(l, bases, known, m)
	if (err != nil || len(r.Found) > 0) && l.wasMerged(bases) {
		return errMerged
	}
	if err != nil {
		return err
	}
	return r.planLostStart(known)
}

// planLostStart replaces missing first segments with an empty batch, where that is possible. If
// the log start offset rose instead, a follower would take their records for deleted, and discard
// its own.
func (r *Repair) planLostStart(checkpointKnown bool) error {
	if len(r.Lost) == 0 || r.Lost[0].From >= r.cp.First {
		return nil
	}
	if !checkpointKnown || r.Format != record.V2 || r.adopted || r.cp.Truncate != nil {
		r.addAction("set the log start offset to %d", r.Start)
		return nil
	}

	from, to := r.Lost[0].From, r.cp.First
	history := salvager{epochs: r.cp.Epochs}
	var patch segmentPatch
	if err := patch.fillGap(from, to, history.epochAt(from)); err != nil {
		return err
	}

	r.addAction("replace offsets %d to %d with an empty batch", from, to-1)
	r.rewrites = append(r.rewrites, segmentRewrite{base: from, pieces: patch.pieces})
	filler := closedSegment{Base: from, End: to, Bytes: patch.size}
	r.cp.Segments = slices.Insert(r.cp.Segments, 0, filler)
	r.cp.First, r.cp.Start, r.Start = from, from, from
	return nil
}

// isHalfCreated reports whether the log has no checkpoint only because a crash interrupted its creation, which the next
// Open repeats.
func (r *Repair) isHalfCreated(l *Log) bool {
	if _, err := vfs.ReadFile(l.fs, l.path(checkpointName), maxMetaBytes); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	created, err := OpenReadOnly(l.fs, l.dir, 0)
	return err == nil && created.Close() == nil
}

// addLost records that the offsets [from, to) are lost, except for those that were already deleted.
func (r *Repair) addLost(from, to int64) {
	if from = max(from, r.cp.Start); from < to {
		r.Lost = append(r.Lost, OffsetRange{from, to})
	}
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
	err := readMetaFile(l.fs, l.path(metaName), &m)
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
		f, size, err := openSized(l.fs, segmentPath(r.Dir, bases[0]))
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
				Dir: r.Dir, Reason: "its " + metaName + " is unreadable and the format cannot be detected " +
					"from the first segment; specify format 0, 1 or 2",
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
	err = readMetaFile(l.fs, l.path(checkpointName), &r.cp)
	if err == nil {
		err = r.cp.validate()
		known = err == nil
	} else if !isMissingOrCorrupt(err) {
		return false, err
	}
	if !known {
		r.cp = checkpoint{Version: 1, Epochs: []EpochStart{}}
		r.addProblem("%s: %v", checkpointName, err)
		r.addAction("rebuild %s from the segments; records deleted from the start of the first segment will reappear",
			checkpointName)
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
		names, err := r.replayed.ReadDir(r.Dir)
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

func (r *Repair) planMark(l *Log) (syncMark, error) {
	m, corrupt, err := readMark(l.fs, l.path(markName))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errNoMark) {
		r.addProblem("%s: %v", markName, err)
		r.addAction("write a new %s that covers all intact frames", markName)
		return syncMark{segment: -1}, nil
	}
	if corrupt != nil {
		r.addAction("rewrite %s: %v", markName, corrupt)
		r.markLags = true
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
		r.cp.Start, r.startUnknown = bases[0], bases[0] > 0
	} else if bases[0] > r.cp.First && !l.isExpired(r.cp.First) {
		r.addProblem("the segments below offset %d are missing", bases[0])
		r.addLost(r.cp.First, bases[0])
	}
	r.cp.First, r.cp.Start = bases[0], max(r.cp.Start, bases[0])
	s := salvager{
		Repair: r, log: l, epochs: r.cp.Epochs, checkpointKnown: known, listed: r.cp.Segments, missing: -1, markSeq: m.seq,
	}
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
		if to >= 0 && isMissingSegment(err) && l.isExpired(base) {
			continue
		}
		if err != nil {
			return err
		}
		if to >= 0 {
			r.cp.Segments = append(r.cp.Segments, closedSegment{
				Base: base, End: to, Bytes: p.patch.size, Transactional: p.patch.transactional,
			})
			resized := i < len(closed) && closed[i].Base == base && closed[i].Bytes != p.fileSize && closed[i].Compacted == nil
			if resized && p.patch.size == p.fileSize && !s.wasReplaced(closed[i]) {
				r.addProblem("%s has %d bytes, but the checkpoint records %d",
					SegmentName(base)+logSuffix, p.fileSize, closed[i].Bytes)
			}
		} else {
			r.mark = syncMark{seq: m.seq + 2, segment: base, position: p.patch.size, next: p.next, unsyncedTail: m.unsyncedTail}
			r.End = p.next
		}
	}
	r.Start = min(r.cp.Start, r.End)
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
	r.addLost(r.cp.Start, end)
	r.cp = checkpoint{
		Version: 1, Start: end, First: end, Epochs: r.cp.Epochs, Compacted: r.cp.Compacted, Truncate: r.cp.Truncate,
	}
	r.mark = syncMark{seq: m.seq + 2, segment: end, next: end, unsyncedTail: m.unsyncedTail}
	r.rewrites = append(r.rewrites, segmentRewrite{base: end})
	r.Start, r.End = end, end
	return nil
}
