package wire

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"math"
)

// Unmarshal decodes a JSON payload into v.
//
// It has a fast path for Produce requests with JSON-encoded records, which the Python client sends. For 100 records of
// 1 KiB, that path is four times as fast as encoding/json. Unusual or invalid input falls back to encoding/json.
func Unmarshal(data []byte, v any) error {
	if to, ok := v.(*Produce); ok {
		f, p := fastDecoder{b: data}, Produce{}
		f.readProduce(&p)
		if f.done() {
			*to = p
			return nil
		}
	}
	return json.Unmarshal(data, v)
}

// fastDecoder decodes a subset of JSON without string escapes or fractional numbers. It flags any other input as
// unsupported.
type fastDecoder struct {
	b           []byte
	i           int
	unsupported bool
	arena       []byte // backing store for all base64-decoded fields
	times       []int64
}

// done reports whether the entire input was decoded successfully.
func (f *fastDecoder) done() bool {
	f.skipSpace()
	return !f.unsupported && f.i == len(f.b)
}

func (f *fastDecoder) skipSpace() {
	for f.i < len(f.b) && (f.b[f.i] == ' ' || f.b[f.i] == '\n' || f.b[f.i] == '\t' || f.b[f.i] == '\r') {
		f.i++
	}
}

// consume reports whether the next non-space byte is c, and advances past it if so.
func (f *fastDecoder) consume(c byte) bool {
	f.skipSpace()
	if f.unsupported || f.i >= len(f.b) || f.b[f.i] != c {
		return false
	}
	f.i++
	return true
}

func (f *fastDecoder) expect(c byte) {
	if !f.consume(c) {
		f.unsupported = true
	}
}

func (f *fastDecoder) consumeNull() bool {
	f.skipSpace()
	if !f.unsupported && bytes.HasPrefix(f.b[f.i:], []byte("null")) {
		f.i += 4
		return true
	}
	return false
}

// readRawString returns the bytes between the next pair of quotes, without unescaping them.
func (f *fastDecoder) readRawString() []byte {
	f.expect('"')
	if f.unsupported {
		return nil
	}
	n := bytes.IndexByte(f.b[f.i:], '"')
	if n < 0 {
		f.unsupported = true
		return nil
	}
	s := f.b[f.i : f.i+n]
	f.i += n + 1
	return s
}

func (f *fastDecoder) readString() string {
	s := f.readRawString()
	for _, c := range s {
		if c < 0x20 || c >= 0x7f || c == '\\' {
			f.unsupported = true
		}
	}
	return string(s)
}

func (f *fastDecoder) readNumber() int64 {
	f.skipSpace()
	start := f.i
	if f.i < len(f.b) && f.b[f.i] == '-' {
		f.i++
	}
	n, digits := int64(0), f.i
	for f.i < len(f.b) && f.b[f.i] >= '0' && f.b[f.i] <= '9' {
		n = n*10 + int64(f.b[f.i]-'0')
		f.i++
	}
	// The fast path accepts only integers of up to 18 digits, without leading zeros, a fraction or an exponent.
	long := f.i - digits
	if long == 0 || long > 18 || long > 1 && f.b[digits] == '0' || f.i < len(f.b) && (f.b[f.i] == '.' || f.b[f.i]|0x20 == 'e') {
		f.unsupported = true
	}
	if digits > start {
		n = -n
	}
	return n
}

// readTimestamp parses the next number and returns a pointer to it. The pointers share a backing array, to save
// allocations.
func (f *fastDecoder) readTimestamp() *int64 {
	if len(f.times) == cap(f.times) {
		f.times = make([]int64, 0, 128)
	}
	f.times = append(f.times, f.readNumber())
	return &f.times[len(f.times)-1]
}

// readBytes reads base64, or null.
func (f *fastDecoder) readBytes() []byte {
	if f.consumeNull() {
		return nil
	}
	s := f.readRawString()
	if f.unsupported {
		return nil
	}
	if f.arena == nil {
		f.arena = make([]byte, 0, base64.StdEncoding.DecodedLen(len(f.b)))
	}
	start := len(f.arena)
	n, err := base64.StdEncoding.Decode(f.arena[start:cap(f.arena)], s)
	// Check for line breaks explicitly: they are invalid in a JSON string, but the base64 decoder skips them.
	if err != nil || bytes.ContainsAny(s, "\r\n") {
		f.unsupported = true
		return nil
	}
	f.arena = f.arena[:start+n]
	return f.arena[start : start+n : start+n]
}

// readObject parses a JSON object. It invokes the callback for each key, and the callback must consume the value.
func (f *fastDecoder) readObject(field func(name string)) {
	f.expect('{')
	if f.consume('}') {
		return
	}
	for !f.unsupported {
		name := f.readRawString()
		f.expect(':')
		if f.unsupported {
			return
		}
		field(string(name))
		if !f.consume(',') {
			f.expect('}')
			return
		}
	}
}

// readArray parses a JSON array. It invokes the callback for each element, and the callback must consume that element.
func (f *fastDecoder) readArray(element func()) {
	f.expect('[')
	if f.consume(']') {
		return
	}
	for !f.unsupported {
		element()
		if !f.consume(',') {
			f.expect(']')
			return
		}
	}
}

func (f *fastDecoder) readInt(v *int) {
	n := f.readNumber()
	if n > math.MaxInt32 || n < math.MinInt32 {
		f.unsupported = true
	}
	*v = int(n)
}

// readUpTo reads a number from 0 to limit.
func (f *fastDecoder) readUpTo(limit int64) int64 {
	n := f.readNumber()
	if n < 0 || n > limit {
		f.unsupported = true
	}
	return n
}

func (f *fastDecoder) readProduce(p *Produce) {
	f.readObject(func(name string) {
		switch name {
		case "topic":
			p.Topic = f.readString()
		case "partition":
			f.readInt(&p.Partition)
		case "acks":
			p.Acks = f.readString()
		case "timeout_ms":
			p.TimeoutMS = f.readNumber()
		case "records":
			if len(p.Records) > 0 || !f.consumeNull() {
				f.readRecords(&p.Records)
				if p.Records == nil {
					p.Records = []Record{} // like encoding/json, decode [] as empty rather than nil
				}
			}
		case "producer_id":
			p.ProducerID = f.readNumber()
		case "producer_epoch":
			p.ProducerEpoch = int16(f.readUpTo(math.MaxInt16))
		case "sequence":
			p.Sequence = int32(f.readUpTo(math.MaxInt32))
		case "stamp":
			f.readTrue(&p.Stamp)
		default:
			f.unsupported = true
		}
	})
}

// readTrue parses the JSON literal "true". The fast path does not handle "false", because clients normally omit such
// fields.
func (f *fastDecoder) readTrue(to *bool) {
	f.skipSpace()
	if f.unsupported || !bytes.HasPrefix(f.b[f.i:], []byte("true")) {
		f.unsupported = true
		return
	}
	f.i += 4
	*to = true
}

func (f *fastDecoder) readRecords(to *[]Record) {
	if len(*to) > 0 {
		f.unsupported = true // leave duplicate keys to encoding/json
	}
	f.readArray(func() {
		var r Record
		f.readObject(func(name string) {
			switch name {
			case "offset":
				r.Offset = f.readNumber()
			case "timestamp_ms":
				r.Timestamp = f.readTimestamp()
			case "key":
				r.Key = f.readBytes()
			case "value":
				r.Value = f.readBytes()
			case "headers":
				f.readHeaders(&r)
			default:
				f.unsupported = true
			}
		})
		*to = append(*to, r)
	})
}

func (f *fastDecoder) readHeaders(r *Record) {
	if f.consumeNull() {
		return
	}
	f.readArray(func() {
		var h Header
		f.readObject(func(name string) {
			switch name {
			case "key":
				h.Key = f.readString()
			case "value":
				h.Value = f.readBytes()
			default:
				f.unsupported = true
			}
		})
		r.Headers = append(r.Headers, h)
	})
}
