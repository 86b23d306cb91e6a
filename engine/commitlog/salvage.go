package commitlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// salvager finds the intact frames in corrupt segments.
type salvager struct {
	*Repair
	epochs          []EpochStart
	checkpointKnown bool // the checkpoint is valid, so the leader epochs need not be rebuilt

	listed  []closedSegment // closed segments according to the checkpoint before the repair
	missing int64           // base offset of the active segment if its file is missing, otherwise -1
}

// segmentPlan is the repair plan for one segment, built while scanning it.
type segmentPlan struct {
	name     string
	base     int64
	fileSize int64    // size of the original file
	bound    int64    // base offset of the next segment, or -1 for the active segment
	next     int64    // next offset that the scan expects
	synced   syncMark // sync mark if it is in this segment, otherwise zero
	patch    segmentPatch
	changed  bool // the file must be rewritten

	suspectAt int64 // byte position of a batch to drop because its offsets overlap those of the previous batch
}

// planSegment scans one segment and plans its repair. The segment should hold the offsets [base, bound).
//
// For the active segment, bound is -1. Its expected end offset comes from m, which records how far the log was
// fsynced.
func (s *salvager) planSegment(base, bound int64, m syncMark) (*segmentPlan, error) {
	p := &segmentPlan{name: SegmentName(base) + logSuffix, base: base, bound: bound, next: base, changed: base == s.missing}
	if m.segment == base {
		p.synced = m
	}
	file, size, err := s.openSized(segmentPath(s.Dir, base))
	switch {
	case err == nil:
		defer file.Close()
		p.fileSize = size
		if err := s.scanFile(p, file); err != nil {
			return nil, err
		}
	case base != s.missing || !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	// If every fsynced byte is intact, use the end offset saved at the last fsync. The scan alone can give too low a
	// value, because compaction may have removed the last records.
	if s.cp.Compacted && !p.changed && p.synced.position == p.patch.size {
		p.next = max(p.next, p.synced.next)
	}
	if bound < 0 && m.segment >= base && m.next > p.next {
		s.addProblem("the log ends at offset %d, but the file %s shows that records below offset %d were acknowledged", p.next, markName, m.next)
		s.addAction("set the log end offset to %d, so that no offset is reused", m.next)
		if err := s.markLost(p, m.next); err != nil {
			return nil, err
		}
	}
	if p.changed {
		s.rewrites = append(s.rewrites, segmentRewrite{base: base, pieces: p.patch.pieces})
	}
	return p, nil
}

// scanFile alternates between keeping intact frames and skipping corruption until the file is exhausted.
func (s *salvager) scanFile(p *segmentPlan, file vfs.File) error {
	var sc scanner
	for at := int64(0); at >= 0; {
		sc.reset(file, s.Format, at, p.fileSize)
		end, err := s.keepIntactFrames(p, &sc)
		if err != nil {
			return err
		}
		if at, err = s.skipCorruption(p, file, end); err != nil {
			return err
		}
	}
	return nil
}

// keepIntactFrames adds consecutive intact frames to the plan and returns the position after the last one.
func (s *salvager) keepIntactFrames(p *segmentPlan, sc *scanner) (int64, error) {
	for {
		at := sc.pos
		f, err := s.readExpectedFrame(sc, p.next, p.bound)
		if f == nil || err != nil {
			return at, err
		}
		if s.adopted && f.BaseOffset > p.next {
			if ok, err := p.isPlausibleGap(sc.file, at, f); !ok {
				return at, err
			}
		}
		if s.Format == record.V2 {
			s.recordEpoch(f)
		} else if f.BaseOffset > p.next {
			s.cp.Compacted = true
		}
		p.patch.keepFrame(at, f)
		p.next = f.NextOffset()
	}
}

// isPlausibleGap reports whether the offsets missing before batch f could have been removed by Kafka's compaction. The
// alternative is that f's base offset is corrupt, which the batch checksum does not detect.
//
// If f's offsets overlap those of the next batch, either base offset may be the corrupt one. When in doubt, the repair
// drops both batches, so that no record ends up at a wrong offset.
func (p *segmentPlan) isPlausibleGap(file vfs.File, position int64, f *record.Frame) (bool, error) {
	if position < p.synced.position && f.NextOffset() > p.synced.next {
		return false, nil
	}
	end := position + int64(len(f.Bytes))
	sc := scanner{window: pointWindow}
	sc.reset(file, record.V2, end, p.fileSize)
	following, err := readIntactFrame(&sc)
	if following == nil {
		return err == nil, err
	}
	if span := f.NextOffset() - f.BaseOffset; following.BaseOffset >= p.next+span && following.BaseOffset < f.NextOffset() {
		p.suspectAt = end
		return false, nil
	}
	return true, nil
}

// mayEndInGap reports whether compaction, rather than data loss, can explain the offsets that are missing at the end
// of a closed segment. intactBytes is the file position after the last intact batch.
func (s *salvager) mayEndInGap(p *segmentPlan, intactBytes int64) bool {
	matchesFile := func(c closedSegment) bool {
		return c.Base == p.base && c.End == p.bound && (c.Bytes == p.fileSize || c.Compacted != nil && *c.Compacted == p.fileSize)
	}
	return s.cp.Compacted && intactBytes == p.fileSize && (!s.checkpointKnown || slices.ContainsFunc(s.listed, matchesFile))
}

// skipCorruption plans the repair of any corrupt bytes that start at the given file position. It returns the position
// of the next intact batch, or -1 if there is none.
func (s *salvager) skipCorruption(p *segmentPlan, file vfs.File, at int64) (int64, error) {
	used, err := lastNonZero(file, at, p.fileSize)
	if err != nil {
		return -1, err
	}
	if used > at {
		resume, f, err := s.findNextBatch(file, p.fileSize, max(at, p.suspectAt), p.next, p.bound)
		if err != nil {
			return -1, err
		}
		if f != nil {
			s.addProblem("%s at byte %d: %d corrupt bytes (offsets %d to %d)", p.name, at, resume-at, p.next, f.BaseOffset-1)
			return resume, s.replaceLost(p, f.BaseOffset)
		}
	}
	closed := p.bound >= 0
	if closed && p.next != p.bound && !s.mayEndInGap(p, at) {
		s.addProblem("%s at byte %d: the segment should end at offset %d but ends at %d", p.name, at, p.bound, p.next)
		return -1, s.replaceLost(p, p.bound)
	}
	// Truncate whatever follows the intact frames, except for preallocated zeros in the active segment.
	if used > at || closed && p.fileSize > at {
		s.addProblem("%s at byte %d: %d corrupt bytes (offset %d)", p.name, at, used-at, p.next)
		s.addAction("truncate %s to %d bytes; the original is kept in %s", p.name, at, p.name+quarantineSuffix)
		p.changed = true
	}
	return -1, nil
}

// replaceLost plans an empty batch for the lost offsets [p.next, to) in the middle of the log. Formats 0 and 1
// have no empty batch, so they can be repaired only if the log is compacted and may have offset gaps.
func (s *salvager) replaceLost(p *segmentPlan, to int64) error {
	if s.Format != record.V2 && s.cp.Compacted {
		s.addAction("leave a gap at offsets %d to %d, and truncate %s after its last intact record", p.next, to-1, p.name)
		p.changed = p.changed || p.patch.size != p.fileSize
		return s.markLost(p, to)
	}
	if s.Format != record.V2 {
		return fmt.Errorf("commitlog: cannot repair a closed segment in %s: record format v%d has no checksums to tell intact records from corrupt ones; "+
			"restore %s from a replica or a backup", s.Dir, s.Format.Version(), p.name)
	}
	s.addAction("replace offsets %d to %d with an empty batch", p.next, to-1)
	return s.markLost(p, to)
}

// markLost records the offsets [p.next, to) as lost. If the log stores Kafka record batches, it fills that range with
// empty batches. The older record formats are left with an offset gap.
func (s *salvager) markLost(p *segmentPlan, to int64) error {
	from := p.next
	p.next = to
	s.Lost = append(s.Lost, OffsetRange{from, to})
	if s.Format != record.V2 {
		s.cp.Compacted = true
		return nil
	}
	p.changed = true
	return p.patch.fillGap(from, to, s.epochAt(from))
}

// readExpectedFrame returns the next frame if it is intact and has the expected offset and leader epoch, otherwise
// nil.
func (s *salvager) readExpectedFrame(sc *scanner, next, to int64) (*record.Frame, error) {
	f, err := readIntactFrame(sc)
	switch {
	case f == nil, f.BaseOffset != next && (f.Version == 2 && !s.adopted || f.BaseOffset < next || !s.cp.Compacted), to >= 0 && f.LastOffset >= to:
		return nil, err
	case !s.hasValidEpoch(f):
		return nil, nil
	}
	return f, nil
}

// readIntactFrame returns the next frame, or nil at corruption or the end of the file.
func readIntactFrame(sc *scanner) (*record.Frame, error) {
	f, err := sc.next()
	if _, corrupt := errors.AsType[*record.FrameError](err); corrupt || err == io.EOF {
		return nil, nil
	}
	return f, err
}

// findNextBatch searches byte by byte for the first intact batch after position corruptAt. It returns the batch's
// position and the batch, which is nil if there is none.
func (s *salvager) findNextBatch(file vfs.File, size, corruptAt, next, to int64) (int64, *record.Frame, error) {
	if s.Format != record.V2 {
		return 0, nil, nil
	}
	const magic = 16 // position of the magic byte in a batch header
	buf, sc := make([]byte, scanWindow), scanner{}
	for from := corruptAt + 1; from+magic < size; from += scanWindow - magic {
		window := buf[:min(scanWindow, size-from)]
		if n, err := file.ReadAt(window, from); n < len(window) {
			return 0, nil, err
		}
		for i := range len(window) - magic {
			// Quickly rule out positions that cannot start a batch. The magic byte must be 2, and the top byte of the base
			// offset must be 0 (assuming offsets stay below 2^56).
			if window[i] != 0 || window[i+magic] != 2 {
				continue
			}
			at := from + int64(i)
			sc.reset(file, record.V2, at, size)
			f, err := readIntactFrame(&sc)
			if err != nil {
				return 0, nil, err
			}
			if f != nil && f.BaseOffset > next && (to < 0 || f.LastOffset < to) && s.hasValidEpoch(f) {
				return at, f, nil
			}
		}
	}
	return 0, nil, nil
}

// hasValidEpoch reports whether f's leader epoch matches the epoch history in the checkpoint. It returns true if no
// comparison is possible.
func (s *salvager) hasValidEpoch(f *record.Frame) bool {
	return !s.checkpointKnown || s.adopted || f.Version != 2 || f.LeaderEpoch == s.epochAt(f.BaseOffset)
}

func (s *salvager) epochAt(offset int64) int32 {
	epoch := int32(0)
	for _, e := range s.epochs {
		if e.Start <= offset {
			epoch = e.Epoch
		}
	}
	return epoch
}

// recordEpoch rebuilds the leader epoch history from the frames if the checkpoint is lost.
func (s *salvager) recordEpoch(f *record.Frame) {
	if !s.checkpointKnown && (s.adopted || len(s.epochs) == 0 || s.epochs[len(s.epochs)-1].Epoch < f.LeaderEpoch) {
		s.epochs = appendEpoch(s.epochs, f)
	}
}
