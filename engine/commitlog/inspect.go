package commitlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"time"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Inspection is the result of Inspect.
type Inspection struct {
	Dir        string
	Format     record.Format
	Start      int64 // log start offset
	End        int64 // offset after the last readable batch
	Clean      bool  // the log was closed cleanly
	MarkAt     int64 // byte position up to which the most recently fsynced segment is durable
	MarkOf     int64 // base offset of the most recently fsynced segment
	MarkNext   int64 // the records below this offset are known to be fsynced
	Segments   []SegmentInfo
	MarkDamage string
	TornCopies []TornCopy // oldest first
}

// SegmentInfo describes one segment file.
type SegmentInfo struct {
	Base, Next    int64 // offsets [Base, Next)
	File          string
	Bytes         int64 // size of the file
	Used          int64 // bytes of valid batches at the start of the file
	Frames        int
	Records       int
	Oldest        time.Time // earliest batch base timestamp
	Newest        time.Time
	IndexEntries  int    // 0 if the index file is missing or invalid
	IndexProblem  string // why the index could not be loaded
	Damage        error  // corruption after the last valid batch, if any
	UnusedZeros   int64  // preallocated bytes at the end of the file
	Closed, Known bool   // Closed: the segment has been rolled; Known: the log's checkpoint file lists it
}

// Inspect reads a log's files without locking, recovering or changing them. It works on corrupt logs, on Apache Kafka
// partition directories, and on a log that is being written, whose latest appends it may leave out. Segment
// corruption is reported in the result, not as an error.
func Inspect(fsys vfs.FS, dir string) (*Inspection, error) {
	fsys = orOS(fsys)
	var in *Inspection
	err := scanUntilStable(fsys, dir, func() (problems []string, err error) {
		in, err = inspectOnce(fsys, dir)
		if err != nil {
			return nil, err
		}
		return in.damagedPlaces(), nil
	})
	if err != nil {
		return nil, err
	}
	return in, nil
}

func (in *Inspection) damagedPlaces() (places []string) {
	if in.MarkDamage != "" {
		places = append(places, markName)
	}
	for _, s := range in.Segments {
		if s.Damage != nil {
			places = append(places, fmt.Sprintf("%s at byte %d", s.File, s.Used))
		}
	}
	return places
}

func inspectOnce(fsys vfs.FS, dir string) (*Inspection, error) {
	if overlay, ok := adoptInMemory(fsys, dir); ok {
		fsys = overlay
	}
	l := &Log{dir: dir, fs: fsys}
	var err error
	if l.opt, err = (Options{FS: fsys}).withDefaults(); err != nil {
		return nil, err
	}
	var m logMeta
	if err := readMetaFile(fsys, l.path(metaName), &m); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			err = &NotALogError{Dir: dir, Reason: "it contains no " + metaName}
		}
		return nil, err
	}
	if l.format, err = record.ByVersion(m.Format); err != nil {
		return nil, &NotALogError{Dir: dir, Reason: err.Error()}
	}
	l.id, _ = strconv.ParseUint(m.ID, 16, 64)
	out := &Inspection{Dir: dir, Format: l.format}
	var c checkpoint
	if err := readMetaFile(fsys, l.path(checkpointName), &c); err != nil {
		return nil, err
	}
	// During a reset, the checkpoint no longer has the epochs and offset gaps of the old segments.
	resetting := c.Reset != nil
	l.adopted = m.Foreign || resetting
	l.epochs.Store(&c.Epochs)
	l.compacted.Store(c.Compacted || resetting)
	out.Start = c.Start
	mk, slotErr, err := readMark(fsys, l.path(markName))
	if err != nil {
		out.MarkDamage = err.Error()
	} else if slotErr != nil {
		out.MarkDamage = slotErr.Error()
	}
	out.Clean, out.MarkOf, out.MarkAt, out.MarkNext = mk.clean, mk.segment, mk.position, mk.next
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	out.TornCopies = findTornCopies(names)

	bases, err := l.listLiveSegments()
	if err != nil {
		return nil, err
	}
	if bases, _, err = l.resolveMerges(&c, bases); err != nil {
		return nil, err
	}
	for i, base := range bases {
		closed := i < len(bases)-1
		info, err := l.inspectSegment(base, closed)
		if closed && isMissingSegment(err) && l.isExpired(base) {
			out.Segments = nil // retention has deleted the earlier ones too
			out.Start = max(out.Start, bases[i+1])
			continue
		}
		overlaps := closed && info.Next > bases[i+1]
		if (err != nil || overlaps) && l.wasMerged(bases) {
			return nil, errMerged
		}
		if err != nil {
			return nil, err
		}
		_, info.Known = slices.BinarySearchFunc(c.Segments, base, func(s closedSegment, base int64) int {
			return cmp.Compare(s.Base, base)
		})
		out.Segments = append(out.Segments, info)
		out.End = info.Next
	}
	return out, nil
}

func (l *Log) inspectSegment(base int64, closed bool) (SegmentInfo, error) {
	s := &segment{base: base, path: segmentPath(l.dir, base)}
	info := SegmentInfo{Base: base, Next: base, File: s.path, Closed: closed}
	f, err := l.fs.OpenRead(s.path)
	if err != nil {
		return info, err
	}
	defer f.Close()
	if info.Bytes, err = f.Size(); err != nil {
		return info, err
	}
	if x, err := l.loadIndex(s, info.Bytes); err != nil {
		info.IndexProblem = err.Error()
	} else {
		info.IndexEntries = len(x.entries)
	}
	var sc scanner
	sc.reset(f, l.format, 0, info.Bytes)
	for {
		info.Used = sc.pos
		frame, err := sc.next()
		if err == nil {
			err = l.checkFrame(frame, info.Next)
		}
		if err == io.EOF {
			return info, nil
		}
		if err != nil {
			last, zerr := lastNonZero(f, info.Used, info.Bytes)
			if zerr != nil {
				return info, zerr
			}
			info.UnusedZeros = info.Bytes - last
			appended := func() bool {
				frame := rereadFrame(f, l.format, info.Used)
				return frame != nil && l.checkFrame(frame, info.Next) == nil
			}
			if last > info.Used && (closed || !awaitAppend(l.fs, s.path, writeGrace, appended)) {
				info.Damage = l.wrapScanError(s.path, info.Used, info.Next, err)
			}
			return info, nil
		}
		if info.Frames == 0 || frame.BaseTimestamp.Before(info.Oldest) {
			info.Oldest = frame.BaseTimestamp
		}
		if info.Frames == 0 || frame.MaxTimestamp.After(info.Newest) {
			info.Newest = frame.MaxTimestamp
		}
		info.Frames++
		info.Records += frame.Count
		info.Next = frame.NextOffset()
	}
}

// FrameAt is a frame (a stored batch, or a single record in older formats) and its byte position in the segment.
type FrameAt struct {
	Position int64
	Frame    record.Frame
}

// InspectFrames calls visit with each valid frame (stored batch or record) of a segment until visit returns false. A
// frame's bytes are valid only during that call. InspectFrames returns a *CorruptionError if anything other than zeros
// follows the valid frames.
//
// If the log is being written, info may be out of date. InspectFrames can then return a
// *CorruptionError for a segment that was truncated, or fs.ErrNotExist for one that was deleted.
// Call Inspect again to tell such a change from damage.
func InspectFrames(fsys vfs.FS, info SegmentInfo, format record.Format, visit func(FrameAt) bool) error {
	fsys = orOS(fsys)
	f, err := fsys.OpenRead(info.File)
	if err != nil {
		return err
	}
	defer f.Close()

	// Compaction may have replaced the file since Inspect, so a frame need not end at info.Used.
	size, err := f.Size()
	if err != nil {
		return err
	}
	var sc scanner
	sc.reset(f, format, 0, size)
	for sc.pos < min(info.Used, size) {
		at := sc.pos
		frame, err := sc.next()
		if err != nil {
			return (&Log{}).wrapScanError(info.File, at, -1, err)
		}
		if info.Next > info.Base && frame.BaseOffset >= info.Next {
			break // a merge has added the next segment's frames
		}
		if !visit(FrameAt{Position: at, Frame: *frame}) {
			return nil
		}
	}
	return info.Damage
}
