package record

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
)

// Records inside a batch use zig-zag varints, as in Protocol Buffers.

func zigzag(v int64) uint64 { return uint64(v<<1) ^ uint64(v>>63) }

func varintSize(v int64) int { return (bits.Len64(zigzag(v)|1) + 6) / 7 }

// bytesSize returns the encoded size of a nullable byte field, including its length prefix.
func bytesSize(b []byte) int {
	if b == nil {
		return 1 // null is encoded as the length -1, a one-byte varint
	}
	return varintSize(int64(len(b))) + len(b)
}

func appendBytes(dst, b []byte) []byte {
	if b == nil {
		return binary.AppendVarint(dst, -1)
	}
	return append(binary.AppendVarint(dst, int64(len(b))), b...)
}

// appendRecord encodes one record. Its length prefix is a varint, so the size is computed up front.
func appendRecord(dst []byte, r *Record, timeDelta, offsetDelta int64) []byte {
	size := 1 + varintSize(timeDelta) + varintSize(offsetDelta) +
		bytesSize(r.Key) + bytesSize(r.Value) + varintSize(int64(len(r.Headers)))
	for i := range r.Headers {
		h := &r.Headers[i]
		size += varintSize(int64(len(h.Key))) + len(h.Key) + bytesSize(h.Value)
	}
	dst = binary.AppendVarint(dst, int64(size))
	dst = append(dst, 0) // the record's attributes byte, which Kafka does not use
	dst = binary.AppendVarint(dst, timeDelta)
	dst = binary.AppendVarint(dst, offsetDelta)
	dst = appendBytes(dst, r.Key)
	dst = appendBytes(dst, r.Value)
	dst = binary.AppendVarint(dst, int64(len(r.Headers)))
	for i := range r.Headers {
		h := &r.Headers[i]
		dst = binary.AppendVarint(dst, int64(len(h.Key)))
		dst = append(dst, h.Key...)
		dst = appendBytes(dst, h.Value)
	}
	return dst
}

// cursor decodes the records section of a batch. Errors are sticky, so a caller can decode a whole record and check
// once.
type cursor struct {
	data  []byte
	pos   int
	field string // name of the record field that failed to decode
	err   error
}

func (c *cursor) fail(field string, err error) {
	if c.err == nil {
		c.field, c.err = field, err
	}
}

func (c *cursor) readVarint(field string) int64 {
	if c.err != nil {
		return 0
	}
	if c.pos < len(c.data) && c.data[c.pos] < 0x80 { // fast path: most varints are one byte
		b := c.data[c.pos]
		c.pos++
		return int64(b>>1) ^ -int64(b&1)
	}
	v, n := binary.Varint(c.data[c.pos:])
	if n <= 0 {
		c.fail(field, ErrMalformed)
		return 0
	}
	c.pos += n
	return v
}

// readBytes reads a length-prefixed nullable field, with bounds checks.
func (c *cursor) readBytes(field string) []byte {
	n := c.readVarint(field)
	switch {
	case c.err != nil || n == -1:
		return nil
	case n < 0 || n > int64(len(c.data)-c.pos):
		c.fail(field, ErrMalformed)
		return nil
	}
	b := c.data[c.pos : c.pos+int(n) : c.pos+int(n)]
	c.pos += int(n)
	return b
}

// readSimpleRecord is the fast path of readRecord, more than twice as fast. It handles records with no headers and no
// varint longer than two bytes. For any other record, or a corrupt one, it returns false without advancing, and the
// caller falls back to readRecord.
func (c *cursor) readSimpleRecord() (timeDelta, offsetDelta int64, key, value []byte, ok bool) {
	at, last := c.pos, len(c.data)-8 // stop 8 bytes before the end, because varints are read with 8-byte loads
	if at > last {
		return 0, 0, nil, nil, false
	}
	length, n := decodeShortVarint(binary.LittleEndian.Uint64(c.data[at:]))
	at += n
	end := at + length
	if n == 0 || length < v2MinRecord-1 || end > len(c.data) || at >= last {
		return 0, 0, nil, nil, false
	}
	at++ // skip the record's attributes byte
	w := binary.LittleEndian.Uint64(c.data[at:])
	time, n1 := decodeShortVarint(w)
	offset, n2 := decodeShortVarint(w >> (8 * n1))
	size, n3 := decodeShortVarint(w >> (8 * (n1 + n2)))
	at += n1 + n2 + n3
	if n1 == 0 || n2 == 0 || n3 == 0 || size < -1 || size >= end-at {
		return 0, 0, nil, nil, false
	}
	if size >= 0 {
		key = c.data[at : at+size : at+size]
		at += size
	}
	if at > last {
		return 0, 0, nil, nil, false
	}
	size, n = decodeShortVarint(binary.LittleEndian.Uint64(c.data[at:]))
	at += n
	// This fast path handles only records without headers, so the value must be followed by just a zero byte (the header
	// count).
	if n == 0 || size < -1 || max(size, 0) != end-1-at || c.data[end-1] != 0 {
		return 0, 0, nil, nil, false
	}
	if size >= 0 {
		value = c.data[at : at+size : at+size]
	}
	c.pos = end
	return int64(time), int64(offset), key, value, true
}

// skipRecords skips up to n records without decoding them, and returns how many it skipped. It is a fast path that
// stops early if a record's length prefix is invalid or is a varint of more than two bytes.
func (c *cursor) skipRecords(n int64) (skipped int64) {
	at, last := c.pos, len(c.data)-8
	for ; skipped < n && at <= last; skipped++ {
		length, size := decodeShortVarint(binary.LittleEndian.Uint64(c.data[at:]))
		if size == 0 || length < v2MinRecord-1 || length > len(c.data)-at-size {
			break
		}
		at += size + length
	}
	c.pos = at
	return skipped
}

// decodeShortVarint decodes the varint in the low bytes of w. size is 0 if the varint is longer than two bytes.
func decodeShortVarint(w uint64) (v, size int) {
	u := int(w & 0x7f)
	switch {
	case w&0x80 == 0:
		size = 1
	case w&0x8000 == 0:
		u |= int(w >> 1 & 0x3f80)
		size = 2
	}
	return u>>1 ^ -(u & 1), size
}

// readRecord decodes one record's key, value and headers into r. It appends the record's headers to the given slice,
// and returns that slice for reuse.
func (c *cursor) readRecord(r *Record, headers []Header) (timeDelta, offsetDelta int64, _ []Header) {
	r.Headers = nil
	size := c.readVarint("length")
	if c.err == nil && (size < v2MinRecord-1 || size > int64(len(c.data)-c.pos)) {
		c.fail("length", ErrMalformed)
	}
	if c.err != nil {
		return 0, 0, headers
	}
	end := c.pos + int(size)
	outer := c.data
	c.data = c.data[:end] // restrict reads to this record, so that a corrupt length cannot reach into the next one
	c.pos++               // skip the record's attributes byte
	timeDelta = c.readVarint("timestamp_delta")
	offsetDelta = c.readVarint("offset_delta")
	r.Key = c.readBytes("key")
	r.Value = c.readBytes("value")
	n := c.readVarint("header_count")
	// Reject a header count that cannot fit in the record, given that each header takes at least two bytes.
	if c.err == nil && (n < 0 || n > int64(end-c.pos)/2) {
		c.fail("header_count", ErrMalformed)
	}
	for range n {
		if c.err != nil {
			break
		}
		key := c.readBytes("header_key")
		if key == nil {
			c.fail("header_key", ErrMalformed) // a header's key cannot be null
		}
		headers = append(headers, Header{Key: string(key), Value: c.readBytes("header_value")})
	}
	if c.err == nil && c.pos != end {
		c.fail("length", ErrMalformed)
	}
	c.data = outer
	if len(headers) > 0 {
		r.Headers = headers
	}
	return timeDelta, offsetDelta, headers
}

func annotateRecords(a *annotator, count int64) {
	for i := int64(0); i < count && a.pos < len(a.data); i++ {
		name := func(s string) string { return fmt.Sprintf("record %d %s", i, s) }
		a.addVarint(name("length"))
		if a.pos < len(a.data) {
			a.addUint(name("attributes"), 1)
		}
		a.addVarint(name("timestamp_delta"))
		a.addVarint(name("offset_delta"))
		a.addNullable(name("key"))
		a.addNullable(name("value"))
		headers := a.addVarint(name("header_count"))
		for h := int64(0); h < headers && a.pos < len(a.data); h++ {
			a.addNullable(name(fmt.Sprintf("header %d key", h)))
			a.addNullable(name(fmt.Sprintf("header %d value", h)))
		}
	}
	if a.pos < len(a.data) {
		a.add("trailing bytes", len(a.data)-a.pos, "")
		a.setNote("not part of any record")
	}
}

func (a *annotator) addVarint(name string) int64 {
	if a.pos >= len(a.data) {
		return 0
	}
	v, n := binary.Varint(a.data[a.pos:])
	if n <= 0 {
		a.add(name, len(a.data)-a.pos, "")
		a.setNote("not a varint")
		return 0
	}
	a.add(name, n, fmt.Sprint(v))
	return v
}

func (a *annotator) addNullable(name string) {
	n := a.addVarint(name + "_length")
	if n < -1 || n > math.MaxInt32 {
		a.setNote("invalid length")
		return
	}
	if n > 0 {
		a.addBytes(name, uint64(n))
	}
}
