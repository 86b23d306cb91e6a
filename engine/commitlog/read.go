package commitlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"slices"

	"logbook/engine/record"
)

// Reader reads stored frames sequentially, with read-ahead and no allocation per frame. It is not safe for concurrent
// use. A log can have any number of readers, and they do not block appends.
type Reader struct {
	log            *Log
	next           int64 // offset of the next record wanted
	segment        *segment
	bound          int64 // end offset of the segment being read
	truncations    int64 // the log's truncation count at the last seek, to detect a later truncation
	forReplica     bool  // allow reading the whole batch that contains the log start offset, for replication
	includeDeleted bool  // allow reads below the log start offset while the segment exists
	expected       int64 // expected base offset of the next frame
	scan           scanner
}

// NewReader returns a reader positioned at the frame that contains fromOffset, which may be the log end offset.
//
// Errors: *OffsetOutOfRangeError.
func (l *Log) NewReader(fromOffset int64) (*Reader, error) {
	v := l.view.Load()
	if fromOffset < v.start || fromOffset > v.end {
		return nil, &OffsetOutOfRangeError{Offset: fromOffset, Start: v.start, End: v.end}
	}
	r := &Reader{log: l, next: fromOffset}
	r.scan.enableMappedReads()
	return r, nil
}

// NextOffset is the offset after the last frame that Next returned.
func (r *Reader) NextOffset() int64 { return r.next }

// Next returns the next frame (record batch), whose bytes are valid until the next call. Batches are returned whole,
// so the first may start before the requested offset. A [record.Iterator] decodes it without copying.
//
// At the log end it returns io.EOF, and it can be called again after further appends. Other errors are
// *OffsetOutOfRangeError if the reader's position is outside the log, *CorruptionError and ErrClosed.
//
// If the log is truncated below that position and grows back to it, the reader continues there
// without an error. It does not learn that records which it has returned were replaced.
func (r *Reader) Next() (record.Frame, error) {
	f, err := r.nextFrame()
	if err != nil {
		return record.Frame{}, err
	}
	return *f, nil
}

// nextFrame reads the next frame. It returns a pointer, because copying the Frame struct is as slow as decoding a
// small record.
func (r *Reader) nextFrame() (*record.Frame, error) {
	for {
		v := r.log.view.Load()
		if r.next < r.minOffset(v) {
			return nil, r.outOfRange(v)
		}
		if v.truncations != r.truncations {
			r.segment = nil // force a new seek, because the read-ahead buffer may hold data that was truncated
		}
		if r.segment == nil || r.scan.pos >= r.scan.limit {
			if err := r.seek(); err != nil {
				return nil, err
			}
		}
		at := r.scan.pos
		frame, err := r.scan.next()
		if err == nil {
			// Validate the base offset and leader epoch separately, because the checksum does not cover them.
			err = r.log.checkFrame(frame, r.expected)
			r.expected = frame.NextOffset()
		}
		if err == io.EOF || (err == nil && frame.NextOffset() <= r.next) {
			continue // skip an empty segment, or a frame that ends before the requested offset
		}
		if err == nil && frame.NextOffset() > r.bound {
			err = &sequenceError{fmt.Sprintf("last offset %d exceeds the segment's last offset %d", frame.LastOffset, r.bound-1)}
		}
		if err != nil {
			if !r.log.contains(r.segment) {
				r.segment = nil // truncation or compaction replaced the segment, so seek again
				continue
			}
			err = r.translateError(at, err)
			r.segment = nil // force the next call to seek again, so that it cannot skip the corrupt frame
			return nil, err
		}
		r.next = frame.NextOffset()
		return frame, nil
	}
}

func (l *Log) contains(s *segment) bool { return slices.Contains(l.view.Load().segments, s) }

func (r *Reader) minOffset(v *view) int64 {
	if r.includeDeleted {
		return v.segments[0].base
	}
	if r.forReplica {
		return v.first
	}
	return v.start
}

func (r *Reader) outOfRange(v *view) error {
	r.segment = nil
	return &OffsetOutOfRangeError{Offset: r.next, Start: v.start, End: v.end}
}

// seek positions the scanner at or shortly before the frame that contains the next offset to read.
func (r *Reader) seek() error {
	v := r.log.view.Load()
	if r.next < r.minOffset(v) || r.next > v.end {
		return r.outOfRange(v)
	}
	if r.next == v.end {
		return io.EOF
	}
	s, size, bound := v.segmentOf(r.next)
	at := indexEntry{base: s.base}
	if s == r.segment {
		switch {
		case r.scan.pos < size:
			r.scan.limit, r.bound = size, bound // the segment has grown, so extend the scan to its new end
			return nil
		case r.log.compacted.Load():
			r.next, r.segment = bound, nil // move to the next segment, because compaction removed the rest of this one
			return r.seek()
		default:
			return r.translateError(r.scan.pos, io.ErrUnexpectedEOF)
		}
	}
	if s == v.segments[len(v.segments)-1] && r.next >= v.latest {
		at = indexEntry{base: v.latest, position: v.latestAt}
	} else if r.next > s.base {
		if err := s.withIndex(r.log, size, func(x *index) { at = x.entryFor(r.next) }); err != nil {
			if !r.log.contains(s) {
				return r.seek()
			}
			return r.translateError(0, err)
		}
	}
	r.segment, r.bound, r.truncations, r.expected = s, bound, v.truncations, at.base
	r.scan.reset(s.file, r.log.format, at.position, size)
	return nil
}

// translateError maps a read error to ErrClosed if the log was closed concurrently, or to a *CorruptionError if the
// data is invalid.
func (r *Reader) translateError(at int64, err error) error {
	if errors.Is(err, fs.ErrClosed) {
		r.segment = nil
		return ErrClosed
	}
	if r.segment == nil {
		return err
	}
	return r.log.wrapScanError(r.segment.path, at, r.next, err)
}

// Records iterates from the given offset to the log end as of the start of the loop. The caller
// owns the records; [Reader.Next] reads several times faster because it does not copy them. An
// error of Reader.Next ends the iteration.
func (l *Log) Records(from int64) iter.Seq2[record.Record, error] {
	return func(yield func(record.Record, error) bool) {
		if err := l.yieldRecords(from, yield); err != nil {
			yield(record.Record{}, err)
		}
	}
}

func (l *Log) yieldRecords(from int64, yield func(record.Record, error) bool) error {
	r, err := l.NewReader(from)
	if err != nil {
		return err
	}

	it := &r.scan.it
	for end := l.EndOffset(); r.next < end; {
		from = r.next // after a truncation, the next batch may start below this offset
		frame, err := r.nextFrame()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}

		for it.Next() {
			rec := it.Record()
			if rec.Offset >= from && rec.Offset < end && !yield(rec.Clone(), nil) {
				return nil
			}
		}
		if err := it.Err(); err != nil {
			return r.recordError(frame, err)
		}
	}
	return nil
}

// recordError wraps an error from decoding the records of f, the frame that was read last.
func (r *Reader) recordError(f *record.Frame, err error) error {
	return r.log.wrapScanError(r.segment.path, r.scan.pos-int64(len(f.Bytes)), f.BaseOffset, err)
}

// OffsetForTime returns the offset of the first record whose timestamp is at or after
// nanos (ns since 1970), and the log end offset when there is none.
func (l *Log) OffsetForTime(nanos int64) (int64, error) {
	for {
		v := l.view.Load()
		offset, err := l.offsetForTime(v, nanos)
		if l.closed.Load() {
			return 0, ErrClosed
		}
		// If the lookup failed while the segment list was changing, loop and try again.
		if err == nil || slices.Equal(v.segments, l.view.Load().segments) {
			return offset, err
		}
	}
}

func (l *Log) offsetForTime(v *view, nanos int64) (int64, error) {
	for i, s := range v.segments {
		size := v.size
		if i < len(v.segments)-1 {
			size = s.size
		}
		pos, newest := int64(0), int64(0)
		err := s.withIndex(l, size, func(x *index) { pos, newest = x.findTime(nanos), x.maxTime })
		if err != nil {
			return 0, err
		}
		if newest < nanos {
			continue
		}
		offset, found, err := l.firstAtOrAfter(s, pos, size, v.start, nanos)
		if err != nil || found {
			return offset, err
		}
	}
	return v.end, nil
}

func (l *Log) firstAtOrAfter(s *segment, pos, size, start, nanos int64) (int64, bool, error) {
	var sc scanner
	it := &sc.it
	sc.reset(s.file, l.format, pos, size)
	for {
		at := sc.pos
		frame, err := sc.next()
		if err == io.EOF {
			return 0, false, nil
		}
		if err != nil {
			return 0, false, l.wrapScanError(s.path, at, -1, err)
		}
		if record.Nanos(frame.MaxTimestamp) < nanos {
			continue
		}
		for it.Next() {
			if rec := it.Record(); rec.Offset >= start && record.Nanos(rec.Timestamp) >= nanos {
				return rec.Offset, true, nil
			}
		}
		if err := it.Err(); err != nil {
			return 0, false, l.wrapScanError(s.path, at, -1, err)
		}
	}
}

// Verify checks every frame and record in the log and returns the first corruption as a *CorruptionError. It does not
// block appends. It stops with record.ErrUnsupported at a batch whose codec is not registered.
func (l *Log) Verify() error {
	for from := int64(0); ; {
		v := l.view.Load()
		s, size, bound := v.segmentOf(max(from, v.segments[0].base))
		last := s == v.segments[len(v.segments)-1]
		err := l.verifySegment(s, size, bound, last)
		switch {
		case l.closed.Load():
			return ErrClosed
		case err != nil && !l.contains(s): // the segment was compacted, truncated or deleted meanwhile, so retry
		case err != nil || last:
			return err
		default:
			from = bound
		}
	}
}

// verifyOnOpen is like Verify but reads l.segments directly, because Open has not published a view yet.
func (l *Log) verifyOnOpen() error {
	for _, s := range l.segments {
		if err := l.verifySegment(s, s.size, s.end, s == l.active); err != nil {
			return err
		}
	}
	return nil
}

// verifySegment validates the frames and records of a segment, up to the given size. For a closed segment, it also
// checks that they end at endOffset, the next segment's base offset.
func (l *Log) verifySegment(s *segment, size, endOffset int64, last bool) error {
	var it record.Iterator
	at, next, err := l.walkFrames(s, 0, size, s.base, func(f record.Frame) error {
		for it.Reset(f); it.Next(); {
		}
		return it.Err()
	})
	if err != nil || last {
		return err
	}
	return l.checkSegmentEnd(s, at, next, endOffset)
}

// checkSegmentEnd checks that the frames of a closed segment, which end at the byte position at and
// the offset next, reach endOffset.
func (l *Log) checkSegmentEnd(s *segment, at, next, endOffset int64) error {
	if next == endOffset || (l.compacted.Load() && next < endOffset) {
		return nil
	}
	what := fmt.Sprintf("the segment ends at offset %d, but the next one begins at %d", next, endOffset)
	return l.wrapScanError(s.path, at, next, &sequenceError{what})
}
