package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"time"
)

// v2 is Kafka's record batch, magic 2: see the package comment for the layout.
type v2 struct{}

const (
	v2Header    = 61
	v2Prefix    = 12 // size of the base offset and batch length fields; the stored batch length excludes them
	v2MinRecord = 7  // smallest encoded record: seven fields of one byte each

	v2AtLength     = 8
	v2AtEpoch      = 12
	v2AtMagic      = 16
	v2AtCRC        = 17
	v2AtAttributes = 21
	v2AtLastDelta  = 23
	v2AtBaseTime   = 27
	v2AtMaxTime    = 35
	v2AtProducer   = 43
	v2AtProdEpoch  = 51
	v2AtSequence   = 53
	v2AtCount      = 57
)

func (v2) Version() Version { return 2 }

func (v2) AppendFrames(dst []byte, records []Record, enc Encoding) ([]byte, error) {
	if len(records) == 0 && !enc.KeepOffsets {
		return dst, nil
	}
	h, err := planBatch(records, &enc)
	if err != nil {
		return dst, err
	}
	start := len(dst)
	out := append(dst, make([]byte, v2Header)...)
	for i := range records {
		r := &records[i]
		ts, _ := enc.timestampNanos(r, 2) // already validated by planBatch
		out = appendRecord(out, r, floorMillis(ts)-h.baseTime, enc.offsetOf(records, i)-h.baseOffset)
	}
	if enc.Compression != None {
		if out, err = compressTail(out, start+v2Header, enc.Compression); err != nil {
			return dst, err
		}
	}
	if len(out)-start > math.MaxInt32 {
		return dst, frameError(2, "batch_length", v2AtLength, ErrTooLarge, "%d bytes", len(out)-start)
	}
	h.writeHeader(out[start:], &enc, len(records))
	return out, nil
}

// batchPlan holds the batch header fields that are derived from the records.
type batchPlan struct {
	baseOffset, lastOffset int64
	baseTime, maxTime      int64 // Unix milliseconds
}

// planBatch validates records and computes the header fields before anything is encoded.
func planBatch(records []Record, enc *Encoding) (batchPlan, error) {
	if err := enc.checkOffsets(records, 2); err != nil {
		return batchPlan{}, err
	}
	h := batchPlan{baseOffset: enc.BaseOffset, baseTime: -1, maxTime: -1}
	if len(records) > 0 {
		h.lastOffset = enc.offsetOf(records, len(records)-1)
		if enc.KeepOffsets && enc.BaseOffset > records[0].Offset {
			return h, frameError(2, "base_offset", 0, ErrMalformed, "base offset %d exceeds the first record's offset %d", enc.BaseOffset, records[0].Offset)
		}
	}
	if enc.KeepOffsets {
		h.lastOffset = max(h.lastOffset, enc.LastOffset)
	}
	if h.lastOffset-h.baseOffset > math.MaxInt32 || h.lastOffset < h.baseOffset {
		return h, frameError(2, "last_offset_delta", v2AtLastDelta, ErrMalformed, "offsets %d to %d do not fit in one batch", h.baseOffset, h.lastOffset)
	}
	for i := range records {
		r := &records[i]
		if r.Size() > math.MaxInt32/2 || len(r.Headers) > math.MaxInt32/2 {
			return h, frameError(2, "record", v2Header, ErrTooLarge, "record %d has %d bytes", i, r.Size())
		}
		ns, err := enc.timestampNanos(r, 2)
		if err != nil {
			return h, err
		}
		ms := floorMillis(ns)
		if i == 0 {
			h.baseTime, h.maxTime = ms, ms
		}
		h.maxTime = max(h.maxTime, ms)
	}
	return h, nil
}

func (h batchPlan) writeHeader(b []byte, enc *Encoding, count int) {
	attributes := int16(enc.Compression)
	if enc.LogAppendTime {
		attributes |= int16(logAppendTimeFlag)
	}
	if enc.Transactional {
		attributes |= int16(transactionalFlag)
	}
	if enc.control {
		attributes |= int16(controlFlag)
	}
	producer := Producer{ID: -1, Epoch: -1, BaseSequence: -1}
	if enc.Producer != nil {
		producer = *enc.Producer
	}
	be := binary.BigEndian
	be.PutUint64(b, uint64(h.baseOffset))
	be.PutUint32(b[v2AtLength:], uint32(len(b)-v2Prefix))
	be.PutUint32(b[v2AtEpoch:], uint32(enc.LeaderEpoch))
	b[v2AtMagic] = 2
	be.PutUint16(b[v2AtAttributes:], uint16(attributes))
	be.PutUint32(b[v2AtLastDelta:], uint32(h.lastOffset-h.baseOffset))
	be.PutUint64(b[v2AtBaseTime:], uint64(h.baseTime))
	be.PutUint64(b[v2AtMaxTime:], uint64(h.maxTime))
	be.PutUint64(b[v2AtProducer:], uint64(producer.ID))
	be.PutUint16(b[v2AtProdEpoch:], uint16(producer.Epoch))
	be.PutUint32(b[v2AtSequence:], uint32(producer.BaseSequence))
	be.PutUint32(b[v2AtCount:], uint32(count))
	be.PutUint32(b[v2AtCRC:], crc32.Checksum(b[v2AtAttributes:], castagnoli))
}

// floorMillis converts nanoseconds to milliseconds, rounding down so that times before 1970 stay in order.
func floorMillis(ns int64) int64 {
	ms := ns / int64(time.Millisecond)
	if ns%int64(time.Millisecond) < 0 {
		ms--
	}
	return ms
}

func (v2) FrameSize(head []byte) (int, error) {
	if len(head) < v2AtMagic+1 {
		if len(head) < v2Prefix {
			return v2AtMagic + 1, ErrIncomplete
		}
	} else if head[v2AtMagic] != 2 {
		return 0, frameError(2, "magic", v2AtMagic, ErrMalformed, "got %d, want 2", head[v2AtMagic])
	}
	n := int32(binary.BigEndian.Uint32(head[v2AtLength:]))
	if n < v2Header-v2Prefix {
		return 0, frameError(2, "batch_length", v2AtLength, ErrMalformed, "%d is less than the minimum of %d", n, v2Header-v2Prefix)
	}
	if n > math.MaxInt32-v2Prefix {
		return 0, frameError(2, "batch_length", v2AtLength, ErrTooLarge, "%d bytes", n)
	}
	return v2Prefix + int(n), nil
}

func (f v2) Parse(data []byte) (frame Frame, err error) {
	err = f.parse(&frame, data, checksum)
	return frame, err
}

// Describe decodes the header of the first batch in data without verifying its CRC.
func (f v2) Describe(data []byte) (frame Frame, err error) {
	err = f.parse(&frame, data, nil)
	return frame, err
}

// parse decodes the batch header at the start of data into frame, which is unchanged on error. It verifies the CRC
// with the given checksum function, unless that is nil.
func (f v2) parse(frame *Frame, data []byte, sum func([]byte) uint32) error {
	size := 0
	if len(data) >= v2Header && data[v2AtMagic] == 2 {
		size = v2Prefix + int(int32(binary.BigEndian.Uint32(data[v2AtLength:])))
	}
	if size < v2Header || size > len(data) {
		return f.sizeError(data)
	}
	b := data[:size:size]
	be := binary.BigEndian
	if sum != nil {
		if stored, computed := be.Uint32(b[v2AtCRC:]), sum(b[v2AtAttributes:]); stored != computed {
			return frameError(2, "crc", v2AtCRC, ErrChecksum, "stored %08x, computed %08x", stored, computed)
		}
	}
	base := int64(be.Uint64(b))
	delta := int32(be.Uint32(b[v2AtLastDelta:]))
	count := int32(be.Uint32(b[v2AtCount:]))
	attributes := Attributes(be.Uint16(b[v2AtAttributes:]))
	switch {
	case base < 0 || base > math.MaxInt64-int64(math.MaxInt32)-1:
		return frameError(2, "base_offset", 0, ErrMalformed, "%d is out of range", base)
	case delta < 0:
		return frameError(2, "last_offset_delta", v2AtLastDelta, ErrMalformed, "%d is negative", delta)
	case count < 0 || int64(count) > int64(delta)+1:
		return frameError(2, "records_count", v2AtCount, ErrMalformed, "%d records, but the batch spans only %d offsets", count, int64(delta)+1)
	case attributes.Compression() == None && int64(count)*v2MinRecord > int64(size-v2Header):
		return frameError(2, "records_count", v2AtCount, ErrMalformed, "%d records cannot fit in %d bytes", count, size-v2Header)
	}
	// Assign the fields in place: copying a whole Frame is a significant part of the cost of reading a small batch.
	frame.Version, frame.Bytes = 2, b
	frame.BaseOffset, frame.LastOffset, frame.Count = base, base+int64(delta), int(count)
	first, latest := be.Uint64(b[v2AtBaseTime:]), be.Uint64(b[v2AtMaxTime:])
	frame.BaseTimestamp = time.UnixMilli(int64(first))
	frame.MaxTimestamp = frame.BaseTimestamp
	if latest != first {
		frame.MaxTimestamp = time.UnixMilli(int64(latest))
	}
	frame.LeaderEpoch = int32(be.Uint32(b[v2AtEpoch:]))
	frame.ProducerID = int64(be.Uint64(b[v2AtProducer:]))
	frame.ProducerEpoch = int16(be.Uint16(b[v2AtProdEpoch:]))
	frame.BaseSequence = int32(be.Uint32(b[v2AtSequence:]))
	frame.Attributes = attributes
	return nil
}

// sizeError returns the error for data that does not start with a complete batch.
func (f v2) sizeError(data []byte) error {
	size, err := f.FrameSize(data)
	if err == ErrIncomplete {
		return frameError(2, "batch header", len(data), ErrIncomplete, "only %d bytes available", len(data))
	}
	if err != nil {
		return err
	}
	return frameError(2, "batch", len(data), ErrIncomplete, "need %d bytes, have %d", size, len(data))
}

func (v2) Assign(frames []byte, base int64, epoch int32) int64 {
	be := binary.BigEndian
	for len(frames) > 0 {
		be.PutUint64(frames, uint64(base))
		be.PutUint32(frames[v2AtEpoch:], uint32(epoch))
		base += int64(be.Uint32(frames[v2AtLastDelta:])) + 1
		frames = frames[v2Prefix+int(be.Uint32(frames[v2AtLength:])):]
	}
	return base
}

// StampBatches sets the timestamp type of encoded record batches (magic 2) to LogAppendTime, in place. All their
// records then have the given timestamp.
func StampBatches(frames []byte, at time.Time) {
	for len(frames) > 0 {
		b := frames[:v2Prefix+int(binary.BigEndian.Uint32(frames[v2AtLength:]))]
		setTimestamp(b, true, at.UnixMilli())
		frames = frames[len(b):]
	}
}

// CorrectTimes sets the first batch's timestamp type to CreateTime and recomputes its max timestamp from its records,
// in place.
//
// Errors: *FrameError.
func CorrectTimes(frames []byte) error {
	f, err := V2.Describe(frames)
	if err != nil {
		return err
	}
	f.Attributes &^= logAppendTimeFlag // clear the LogAppendTime flag, so that the iterator returns each record's own timestamp
	newest := int64(-1)
	var it Iterator
	for it.Reset(f); it.Next(); {
		newest = max(newest, it.Record().Timestamp.UnixMilli())
	}
	if it.Err() == nil {
		setTimestamp(f.Bytes, false, newest)
	}
	return it.Err()
}

// setTimestamp sets an encoded batch's timestamp type and max timestamp (Unix milliseconds) and updates its CRC.
func setTimestamp(b []byte, logAppendTime bool, maxTimestamp int64) {
	be := binary.BigEndian
	attributes := Attributes(be.Uint16(b[v2AtAttributes:])) &^ logAppendTimeFlag
	if logAppendTime {
		attributes |= logAppendTimeFlag
	}
	be.PutUint16(b[v2AtAttributes:], uint16(attributes))
	be.PutUint64(b[v2AtMaxTime:], uint64(maxTimestamp))
	be.PutUint32(b[v2AtCRC:], crc32.Checksum(b[v2AtAttributes:], castagnoli))
}

// Recompress converts encoded record batches (magic 2) to another compression codec and preserves everything else. If
// they already use that codec, the result may share memory with the input.
//
// Errors: *FrameError if a batch is invalid or cannot be decompressed, or if a codec is not registered.
func Recompress(frames []byte, to Compression) ([]byte, error) {
	be := binary.BigEndian
	var out []byte
	for rest := frames; len(rest) > 0; {
		size, err := V2.FrameSize(rest)
		if err == nil && size > len(rest) {
			err = ErrIncomplete
		}
		if errors.Is(err, ErrIncomplete) {
			err = frameError(2, "batch", len(frames)-len(rest), ErrIncomplete, "only %d bytes available", len(rest))
		}
		if err != nil {
			return nil, err
		}
		b := rest[:size]
		rest = rest[len(b):]
		attributes := Attributes(be.Uint16(b[v2AtAttributes:]))
		from := attributes.Compression()
		if from == to && len(out) == 0 && len(rest) == 0 {
			return frames, nil // common case: a single batch that needs no change
		}
		start := len(out)
		out = append(out, b[:v2Header]...)
		if from == to || from == None {
			out = append(out, b[v2Header:]...)
		} else {
			out, err = decompress(out, b[v2Header:], from)
		}
		if err == nil && from != to && to != None {
			out, err = compressTail(out, start+v2Header, to)
		}
		if err != nil {
			return nil, err
		}
		h := out[start:]
		be.PutUint32(h[v2AtLength:], uint32(len(h)-v2Prefix))
		be.PutUint16(h[v2AtAttributes:], uint16(attributes)&^7|uint16(to))
		be.PutUint32(h[v2AtCRC:], crc32.Checksum(h[v2AtAttributes:], castagnoli))
	}
	return out, nil
}

func (v2) Annotate(data []byte) []Field {
	whole, err := V2.FrameSize(data)
	if err == nil && whole < len(data) {
		data = data[:whole]
	}
	a := annotator{data: data}
	a.addInt("base_offset", 8)
	a.addInt("batch_length", 4)
	a.addInt("leader_epoch", 4)
	if magic := a.addInt("magic", 1); magic != 2 && a.has(v2AtMagic+1) {
		a.setNote("not 2")
	}
	a.addUint("crc", 4)
	if a.has(v2AtAttributes) {
		sum := crc32.Checksum(data[v2AtAttributes:], castagnoli)
		stored := binary.BigEndian.Uint32(data[v2AtCRC:])
		a.fields[len(a.fields)-1].Value = fmt.Sprintf("%08x", stored)
		if sum != stored && len(data) == whole {
			a.setNote("computed %08x", sum)
		}
	}
	at := Attributes(a.addInt("attributes", 2))
	if a.has(v2AtLastDelta) {
		a.fields[len(a.fields)-1].Value = formatAttributes(at)
	}
	a.addInt("last_offset_delta", 4)
	a.addTimeMillis("base_timestamp")
	a.addTimeMillis("max_timestamp")
	a.addInt("producer_id", 8)
	a.addInt("producer_epoch", 2)
	a.addInt("base_sequence", 4)
	count := a.addInt("records_count", 4)
	if !a.has(v2Header) {
		return a.fields
	}
	if at.Compression() != None {
		a.addBytes("records ("+at.Compression().String()+")", uint64(len(data)-v2Header))
		return a.fields
	}
	annotateRecords(&a, count)
	return a.fields
}

func formatAttributes(at Attributes) string {
	s := at.Compression().String()
	if at.LogAppendTime() {
		s += ", log append time"
	}
	if at.Transactional() {
		s += ", transactional"
	}
	if at.Control() {
		s += ", control"
	}
	return s
}

func (a *annotator) addTimeMillis(name string) {
	v := a.addInt(name, 8)
	if a.pos == len(a.data) || a.fields[len(a.fields)-1].Note == "" {
		a.fields[len(a.fields)-1].Value = time.UnixMilli(v).UTC().Format("2006-01-02T15:04:05.000Z07:00")
	}
}
