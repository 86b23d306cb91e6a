package record

import (
	"bytes"
	"slices"
	"time"
)

// Record is one event. Key, Value and Headers are opaque bytes.
//
// A nil Key means no key, while an empty Key is an ordinary key. A nil Value is a tombstone. Only Kafka's record batch
// format (V2) preserves the difference between nil and empty.
type Record struct {
	Offset    int64     // assigned by the log
	Timestamp time.Time // stored in milliseconds in Kafka's record batch format (V2), and in nanoseconds in the other formats
	Key       []byte
	Value     []byte
	Headers   []Header // supported only by Kafka's record batch format (V2)
}

// Header is a record header (KIP-82). Keys may repeat.
type Header struct {
	Key   string
	Value []byte
}

// HasTimestamp reports whether Timestamp is the time of an event. It is false for the zero time, which the log replaces,
// and for -1 in Unix milliseconds, with which Kafka marks a stored record that has no timestamp.
func (r Record) HasTimestamp() bool {
	return !r.Timestamp.IsZero() && !r.Timestamp.Equal(time.UnixMilli(-1))
}

// Size is the number of payload bytes a record holds: key, value and headers.
func (r Record) Size() int {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}

// Clone returns a deep copy of r. Use it to keep a record from an Iterator beyond the next call.
func (r Record) Clone() Record {
	r.Key = bytes.Clone(r.Key)
	r.Value = bytes.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i := range r.Headers {
		r.Headers[i].Value = bytes.Clone(r.Headers[i].Value)
	}
	return r
}

// Equal reports whether two records are identical. It distinguishes nil from empty slices.
func (r Record) Equal(o Record) bool {
	return r.Offset == o.Offset && r.Timestamp.Equal(o.Timestamp) &&
		equalBytes(r.Key, o.Key) && equalBytes(r.Value, o.Value) &&
		slices.EqualFunc(r.Headers, o.Headers, func(a, b Header) bool {
			return a.Key == b.Key && equalBytes(a.Value, b.Value)
		})
}

func equalBytes(a, b []byte) bool {
	return (a == nil) == (b == nil) && bytes.Equal(a, b)
}
