package commitlog

import (
	"errors"
	"io"
	"sync"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Read returns a copy of the record at offset, or of the next record if compaction removed it. A batch with a wrong
// checksum does not keep it from reading the batches that follow.
//
// Errors: *OffsetOutOfRangeError (also at the log end offset), *CorruptionError, ErrClosed.
func (l *Log) Read(offset int64) (record.Record, error) {
	v := l.view.Load()
	if offset < v.start || offset >= v.end {
		return record.Record{}, &OffsetOutOfRangeError{Offset: offset, Start: v.start, End: v.end}
	}
	p := pointReaders.Get().(*pointReader)
	defer pointReaders.Put(p)
	if p.readRange(l, v, offset, vfs.View) {
		return p.found, nil
	}
	p.Reader = Reader{log: l, next: offset, scan: scanner{buf: p.scan.buf[:0], window: pointWindow}}
	for {
		frame, err := p.nextFrame()
		if err == io.EOF {
			return record.Record{}, &OffsetOutOfRangeError{Offset: offset, Start: v.start, End: v.end}
		}
		if _, corrupt := errors.AsType[*CorruptionError](err); corrupt && p.readRange(l, v, offset, viewCopy) {
			return p.found, nil // only an earlier batch is corrupt
		}
		if err != nil {
			return record.Record{}, err
		}
		p.it.Reset(*frame)
		if p.it.SkipTo(offset) {
			return p.it.Record().Clone(), nil
		}
		if err := p.it.Err(); err != nil {
			return record.Record{}, p.recordError(frame, err)
		}
	}
}

// pointReader holds the buffers that Log.Read reuses to look up a single record.
type pointReader struct {
	Reader
	it record.Iterator

	findFunc func([]byte) // p.findRecord, bound once to avoid an allocation per read
	base     int64        // base offset of the first batch that findRecord is given
	wanted   int64
	found    record.Record
	ok       bool

	// These fields hold the most recently read batch. A large batch is cached, so that reading more of its records does
	// not repeat the checksum and decompression.
	batchSegment *segment // segment that the cached batch came from; used to detect that the segment was replaced
	batch        record.Frame
	cached       bool // true if buf holds a copy of the batch, which later reads can reuse
	buf          []byte
}

// maxCachedBatch is the size in bytes of the largest batch that Log.Read caches between calls.
const maxCachedBatch = 1 << 20

var pointReaders = sync.Pool{New: func() any {
	p := new(pointReader)
	p.findFunc = p.findRecord
	return p
}}

// pointWindow is how many bytes to read at a time when looking up a single record. It covers the gap between two index
// entries, plus a typical batch.
const pointWindow = 6 << 10

// readRange looks for the record in the cached batch, or between the two index entries around it, and stores it in
// p.found. With vfs.View, it is the fast path of Log.Read. On any problem, including corruption, it returns false.
func (p *pointReader) readRange(
	l *Log, v *view, offset int64, show func(f vfs.File, from, to int64, use func([]byte)) bool,
) bool {
	s, size, _ := v.segmentOf(offset)
	p.log, p.wanted, p.ok = l, offset, false
	if p.batchSegment != s {
		p.batchSegment, p.batch, p.cached = s, record.Frame{}, false
	}
	if p.cached && p.batch.BaseOffset <= offset && offset <= p.batch.LastOffset && !l.closed.Load() {
		if p.it.Record().Offset >= offset {
			p.it.Reset(p.batch) // the iterator is past the record, so rewind
		}
		return p.cloneWanted()
	}
	var from, to int64
	err := s.withIndex(l, size, func(x *index) {
		from, to = x.rangeFor(offset, size)
		p.base = x.entryFor(offset).base
	})
	return err == nil && show(s.file, from, to, p.findFunc) && p.ok
}

// viewCopy is like vfs.View for a file that cannot be memory-mapped.
func viewCopy(f vfs.File, from, to int64, use func([]byte)) bool {
	data := make([]byte, max(0, to-from))
	if n, _ := f.ReadAt(data, from); n < len(data) {
		return false
	}
	use(data)
	return true
}

// findRecord searches a sequence of encoded batches for the record at offset p.wanted, and stores it in p.found. It
// verifies the checksum of the matching batch only, and its base offset against the batch before it.
//
// A large batch is first copied to p.buf for later reads. Copying also warms the CPU cache for the checksum.
func (p *pointReader) findRecord(frames []byte) {
	format := p.log.format
	at := record.Find(format, frames, p.wanted)
	expected, err := offsetAfter(format, frames[:at], p.base)
	if err != nil {
		return
	}
	frames = frames[at:]
	size, err := format.FrameSize(frames)
	p.cached = err == nil && size > pointWindow && size <= maxCachedBatch && size <= len(frames)
	if p.cached {
		p.buf = append(p.buf[:0], frames[:size]...)
		frames = p.buf
	}
	f, err := format.Parse(frames)
	p.batch = f
	if err != nil || f.BaseOffset > p.wanted || p.log.checkFrame(&p.batch, expected) != nil {
		p.cached = false
		return
	}
	p.it.Reset(f)
	p.ok = p.cloneWanted()
}

// offsetAfter returns the offset that follows the last of the encoded batches, or base if there are none.
func offsetAfter(format record.Format, frames []byte, base int64) (int64, error) {
	if len(frames) == 0 {
		return base, nil
	}
	for {
		size, err := format.FrameSize(frames)
		if err != nil || size >= len(frames) {
			last, err := format.Describe(frames)
			return last.NextOffset(), err
		}
		frames = frames[size:]
	}
}

func (p *pointReader) cloneWanted() bool {
	if !p.it.SkipTo(p.wanted) {
		p.cached = false
		return false
	}
	p.found = p.it.Record().Clone()
	return true
}
