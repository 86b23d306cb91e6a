package commitlog

import (
	"io"
	"sync"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Read returns a copy of the record at offset, or of the next record if compaction removed it.
//
// Errors: *OffsetOutOfRangeError (also at the log end offset), *CorruptionError, ErrClosed.
func (l *Log) Read(offset int64) (record.Record, error) {
	v := l.view.Load()
	if offset < v.start || offset >= v.end {
		return record.Record{}, &OffsetOutOfRangeError{Offset: offset, Start: v.start, End: v.end}
	}
	p := pointReaders.Get().(*pointReader)
	defer pointReaders.Put(p)
	if p.readMapped(l, v, offset) {
		return p.found, nil
	}
	p.Reader = Reader{log: l, next: offset, scan: scanner{buf: p.scan.buf[:0], window: pointWindow}}
	for {
		frame, err := p.nextFrame()
		if err == io.EOF {
			return record.Record{}, &OffsetOutOfRangeError{Offset: offset, Start: v.start, End: v.end}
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
	format   record.Format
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

// readMapped is the fast path of Log.Read. It looks for the record in the cached batch or the memory-mapped segment,
// and stores it in p.found. On any problem, including corruption, it returns false and the caller falls back to
// ordinary file reads.
func (p *pointReader) readMapped(l *Log, v *view, offset int64) bool {
	s, size, _ := v.segmentOf(offset)
	p.format, p.wanted, p.ok = l.format, offset, false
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
	if err := s.withIndex(l, size, func(x *index) { from, to = x.rangeFor(offset, size) }); err != nil {
		return false
	}
	return vfs.View(s.file, from, to, p.findFunc) && p.ok
}

// findRecord searches a sequence of encoded batches for the record at offset p.wanted, and stores it in p.found. It
// verifies the checksum of the matching batch only.
//
// A large batch is first copied to p.buf for later reads. Copying also warms the CPU cache for the checksum.
func (p *pointReader) findRecord(frames []byte) {
	frames = frames[record.Find(p.format, frames, p.wanted):]
	size, err := p.format.FrameSize(frames)
	p.cached = err == nil && size > pointWindow && size <= maxCachedBatch && size <= len(frames)
	if p.cached {
		p.buf = append(p.buf[:0], frames[:size]...)
		frames = p.buf
	}
	f, err := p.format.Parse(frames)
	if err != nil || f.BaseOffset > p.wanted {
		p.cached = false
		return
	}
	p.batch = f
	p.it.Reset(f)
	p.ok = p.cloneWanted()
}

// cloneWanted advances the iterator to the requested offset and copies that record to p.found.
func (p *pointReader) cloneWanted() bool {
	if !p.it.SkipTo(p.wanted) {
		p.cached = false
		return false
	}
	p.found = p.it.Record().Clone()
	return true
}
