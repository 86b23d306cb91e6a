package record

import (
	"encoding/binary"
	"errors"
	"time"
)

// Iterator decodes the records of a frame. It can be reused for many frames:
//
//	var it record.Iterator
//	for frame := range frames {
//		it.Reset(frame)
//		for it.Next() {
//			use(it.Record())
//		}
//		if err := it.Err(); err != nil { … }
//	}
//
// It allocates only for header keys and reuses its decompression buffer, so a Record is valid only until the next
// call to Next or Reset. The zero value is ready to use. An Iterator is not safe for concurrent use.
type Iterator struct {
	// Cold hints that the input to Parse is not in the CPU cache. It selects a checksum routine that is faster on
	// uncached data and slower on cached data.
	Cold bool

	frame     Frame
	started   bool // true once startFrame has initialized the decoding state for the current frame
	cursor    cursor
	remaining int
	last      int64 // offset of the previous record
	delta     int64 // timestamp delta of the previous record
	rec       Record
	headers   []Header
	buf       []byte // decompressed records
	err       error
}

// Reset points the iterator before the first record of f.
func (it *Iterator) Reset(f Frame) {
	it.frame = f
	it.startFrame()
}

// Parse parses the frame at the start of data and resets the iterator to it. The returned Frame belongs to the
// iterator and is valid until the next Reset or Parse; not copying it makes scans of small frames about 10% faster. On
// error the iterator is unchanged.
func (it *Iterator) Parse(f Format, data []byte) (*Frame, error) {
	if v, ok := f.(v2); ok {
		sum := checksum
		if it.Cold {
			sum = coldChecksum
		}
		if err := v.parse(&it.frame, data, sum); err != nil {
			return nil, err
		}
	} else {
		frame, err := f.Parse(data)
		if err != nil {
			return nil, err
		}
		it.frame = frame
	}
	it.started, it.err = false, nil
	return &it.frame, nil
}

// maxRetainedBuffer is the largest decompression buffer that an Iterator keeps for reuse after Iterator.Forget. Few
// batches need more.
const maxRetainedBuffer = 8 << 20

// Forget drops all references to the current frame. It keeps the decompression buffer for reuse unless that exceeds 8
// MiB.
func (it *Iterator) Forget() {
	buf := it.buf[:0]
	if cap(buf) > maxRetainedBuffer {
		buf = nil
	}
	*it = Iterator{Cold: it.Cold, buf: buf}
}

// startFrame decompresses the frame if needed and positions the iterator before its first record.
func (it *Iterator) startFrame() {
	f := &it.frame
	it.started, it.remaining, it.err = true, f.Count, nil
	it.last = f.BaseOffset - 1
	it.delta, it.rec.Timestamp = 0, f.BaseTimestamp
	if f.Version != 2 {
		return
	}
	// Yield no records from a control batch, because consumers must not see transaction markers.
	if f.Attributes.Control() {
		it.remaining, it.cursor = 0, cursor{}
		return
	}
	data := f.Bytes[v2Header:]
	if c := f.Attributes.Compression(); c != None {
		data, it.err = decompress(it.buf[:0], data, c)
		if it.err != nil {
			it.remaining = 0
			return
		}
		it.buf = data
	}
	it.cursor = cursor{data: data}
}

// Next advances to the next record and reports whether there is one.
func (it *Iterator) Next() bool {
	if !it.started {
		it.startFrame()
	}
	if it.err != nil {
		return false
	}
	if it.remaining == 0 {
		if it.frame.Version == 2 && it.cursor.pos != len(it.cursor.data) {
			it.err = frameError(2, "records", v2Header+it.cursor.pos, ErrMalformed, "%d bytes after the last record", len(it.cursor.data)-it.cursor.pos)
		}
		return false
	}
	it.remaining--
	switch it.frame.Version {
	case 0:
		it.rec = it.singleRecord(nil, it.frame.Bytes[v0Header:])
	case 1:
		b := it.frame.Bytes
		k := v1Header + int(binary.BigEndian.Uint32(b[16:]))
		key := b[v1Header:k:k]
		if len(key) == 0 {
			key = nil // this format stores null and empty keys identically, so read both as null
		}
		it.rec = it.singleRecord(key, b[k+4:])
	default:
		it.nextInBatch()
	}
	return it.err == nil
}

// SkipTo advances to the first record at or after offset and reports whether there is one. It avoids decoding the
// skipped records when it can.
func (it *Iterator) SkipTo(offset int64) bool {
	f := &it.frame
	if !it.started {
		it.startFrame()
	}
	// In a batch without offset gaps, records can be skipped by count, without decoding their offsets.
	contiguous := it.err == nil && f.Version == 2 && int64(f.Count) == f.NextOffset()-f.BaseOffset
	for {
		if contiguous {
			skipped := it.cursor.skipRecords(min(int64(it.remaining), offset-it.last-1))
			it.last += skipped
			it.remaining -= int(skipped)
		}
		if !it.Next() {
			return false
		}
		if it.rec.Offset >= offset {
			return true
		}
	}
}

func (it *Iterator) singleRecord(key, value []byte) Record {
	return Record{Offset: it.frame.BaseOffset, Timestamp: it.frame.BaseTimestamp, Key: key, Value: value[:len(value):len(value)]}
}

func (it *Iterator) nextInBatch() {
	at := it.cursor.pos
	r := &it.rec
	timeDelta, offsetDelta, key, value, ok := it.cursor.readSimpleRecord()
	if ok {
		r.Key, r.Value, r.Headers = key, value, nil
	} else {
		timeDelta, offsetDelta, it.headers = it.cursor.readRecord(r, it.headers[:0])
		if it.cursor.err != nil {
			it.err = frameError(2, it.cursor.field, v2Header+at, it.cursor.err, "in record %d of %d", it.frame.Count-it.remaining-1, it.frame.Count)
			return
		}
	}
	r.Offset = it.frame.BaseOffset + offsetDelta
	if r.Offset <= it.last || r.Offset > it.frame.LastOffset {
		it.err = frameError(2, "offset_delta", v2Header+at, ErrMalformed, "offset %d is not between %d and %d", r.Offset, it.last+1, it.frame.LastOffset)
		return
	}
	it.last = r.Offset
	if it.frame.Attributes.LogAppendTime() {
		r.Timestamp = it.frame.MaxTimestamp
	} else if timeDelta != it.delta {
		it.delta = timeDelta
		// Add the delta as integer milliseconds, because a time.Duration cannot hold more than 292 years.
		r.Timestamp = time.UnixMilli(it.frame.BaseTimestamp.UnixMilli() + timeDelta)
	}
}

// Record returns the current record. Its Headers slice is valid until the next call to Next, and its byte slices until the
// iterator moves to another frame.
func (it *Iterator) Record() Record { return it.rec }

// Err returns the decoding error that ended the iteration, if any.
func (it *Iterator) Err() error { return it.err }

// Records decodes the record batch in f. The records share no memory with it.
func (f Frame) Records() ([]Record, error) {
	var it Iterator
	it.Reset(f)
	var out []Record
	for it.Next() {
		out = append(out, it.Record().Clone())
	}
	return out, it.Err()
}

// ParseAll parses every frame in data. On error it also returns the frames before the invalid one; a truncated last
// frame is ErrIncomplete. A nil format means V2.
func ParseAll(f Format, data []byte) ([]Frame, error) { return parseFrames(data, orV2(f).Parse) }

// DescribeAll is like ParseAll but does not verify checksums. Use it for frames that a log has already verified.
func DescribeAll(f Format, data []byte) ([]Frame, error) { return parseFrames(data, orV2(f).Describe) }

func parseFrames(data []byte, parse func([]byte) (Frame, error)) ([]Frame, error) {
	var frames []Frame
	for at := 0; at < len(data); {
		frame, err := parse(data[at:])
		if err != nil {
			if fe, ok := errors.AsType[*FrameError](err); ok {
				fe.At += at
			}
			return frames, err
		}
		frames = append(frames, frame)
		at += len(frame.Bytes)
	}
	return frames, nil
}
