package record

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

// Version identifies a frame format.
type Version uint8

// Format encodes and parses one on-disk record format. V0, V1 and V2 are the only implementations; they hold no state
// and are safe for concurrent use.
type Format interface {
	Version() Version

	// AppendFrames encodes records and appends them to dst. V2 writes one Kafka record batch; V0 and V1 write each record
	// separately. If the format cannot store a record, it returns dst unchanged and an error: V0 has no keys, and only V2
	// has headers.
	AppendFrames(dst []byte, records []Record, enc Encoding) ([]byte, error)

	// FrameSize returns the size in bytes of the frame at the start of head. If head is too short, it returns
	// ErrIncomplete and the number of bytes needed to make progress. An invalid length is a *FrameError.
	FrameSize(head []byte) (int, error)

	// Parse validates the first frame (batch or single record) in data and returns its header fields. It checks the
	// lengths and the checksum, if there is one. It does not decode the records, and ignores any bytes after the frame.
	Parse(data []byte) (Frame, error)

	// Describe is like Parse but skips checksum verification. Use it for frames that this process has encoded or already
	// verified.
	Describe(data []byte) (Frame, error)

	// Assign writes consecutive offsets, starting at base, into encoded frames and returns the next offset. In a Kafka
	// record batch it also writes the leader epoch; the CRC covers neither field. The frames must be complete and valid.
	Assign(frames []byte, base int64, epoch int32) int64

	// Annotate splits the frame at the start of data into labeled fields for display. It never fails: on invalid input it
	// returns the fields that it could decode.
	Annotate(data []byte) []Field
}

// The three on-disk record formats. V2, Kafka's record batch, is the default everywhere.
var (
	V0 Format = v0{}
	V1 Format = v1{}
	V2 Format = v2{}
)

func orV2(f Format) Format {
	if f == nil {
		return V2
	}
	return f
}

// ByVersion returns the format with the given number.
func ByVersion(v Version) (Format, error) {
	switch v {
	case 0:
		return V0, nil
	case 1:
		return V1, nil
	case 2:
		return V2, nil
	}
	return nil, fmt.Errorf("record: unknown format version %d; expected 0, 1 or 2 (Kafka record batches)", v)
}

// Find returns the byte position of the first frame whose last offset is at least offset. If there is none, it returns
// the position of the first invalid frame or len(frames). It reads only headers, so the caller must still Parse the
// frame.
func Find(f Format, frames []byte, offset int64) int {
	f = orV2(f)
	at := 0
	for {
		rest := frames[at:]
		if f.Version() == 2 {
			if len(rest) < v2Header || int64(binary.BigEndian.Uint64(rest))+int64(binary.BigEndian.Uint32(rest[v2AtLastDelta:])) >= offset {
				return at
			}
		} else if frame, err := f.Describe(rest); err != nil || frame.LastOffset >= offset {
			return at
		}
		size, err := f.FrameSize(rest)
		if err != nil || size > len(rest) {
			return at
		}
		at += size
	}
}

// Encoding holds the options for AppendFrames. The zero value assigns offsets from 0, keeps each record's timestamp
// and does not compress.
type Encoding struct {
	BaseOffset  int64     // offset of the first record; the others follow without gaps
	KeepOffsets bool      // keep each record's own Offset instead of assigning new ones; offsets must increase
	LastOffset  int64     // a Kafka batch's original last offset, if compaction removed its last records; requires KeepOffsets
	Timestamp   time.Time // default for records without a timestamp

	// The remaining fields apply only to Kafka record batches (format 2).
	Compression   Compression
	LeaderEpoch   int32
	Producer      *Producer // nil unless the producer is idempotent
	LogAppendTime bool      // timestamp type LogAppendTime instead of CreateTime (attribute bit 3)
	Transactional bool      // the records are part of Producer's transaction (attribute bit 4)
	control       bool      // true for a control batch, which holds a transaction marker
}

// Producer identifies an idempotent producer's batch (KIP-98).
type Producer struct {
	ID           int64
	Epoch        int16
	BaseSequence int32
}

// Frame describes one entry of a log file: a Kafka record batch or, in the unbatched formats V0 and V1, a single
// record.
type Frame struct {
	Version Version
	Bytes   []byte // the whole frame; aliases the input of Parse

	BaseOffset    int64
	LastOffset    int64 // equal to BaseOffset in the formats that have no batches
	Count         int   // number of records; after compaction it can be smaller than the frame's offset range
	BaseTimestamp time.Time
	MaxTimestamp  time.Time

	// The remaining fields come from the Kafka batch header. In the formats that have no batches, Attributes is 0 and the
	// others are -1.
	LeaderEpoch   int32
	ProducerID    int64
	ProducerEpoch int16
	BaseSequence  int32
	Attributes    Attributes
}

// NextOffset is the offset after the last one the frame covers.
func (f Frame) NextOffset() int64 { return f.LastOffset + 1 }

// Attributes are a batch's flags.
type Attributes int16

const (
	logAppendTimeFlag Attributes = 1 << 3
	transactionalFlag Attributes = 1 << 4
	controlFlag       Attributes = 1 << 5
)

// Compression is the codec of the batch's records.
func (a Attributes) Compression() Compression { return Compression(a & 7) }

// LogAppendTime reports whether the timestamps were set by the log.
func (a Attributes) LogAppendTime() bool { return a&logAppendTimeFlag != 0 }

// Transactional reports whether the batch is part of a transaction.
func (a Attributes) Transactional() bool { return a&transactionalFlag != 0 }

// Control reports whether the batch holds control records, which consumers skip.
func (a Attributes) Control() bool { return a&controlFlag != 0 }

// Field is one named range of a frame's bytes.
type Field struct {
	Name       string
	Start, End int    // bytes [Start, End) of the frame
	Value      string // decoded value, for display
	Note       string // describes the problem if the field is invalid
}

// timestampNanos returns r's timestamp, or the default, in Unix nanoseconds. It rejects times that overflow int64
// (before 1678 or after 2262).
func (enc *Encoding) timestampNanos(r *Record, v Version) (int64, error) {
	t := r.Timestamp
	if t.IsZero() {
		t = enc.Timestamp
	}
	if t.IsZero() {
		return 0, frameError(v, "timestamp", 0, ErrUnsupported, "neither the record nor the Encoding has a timestamp")
	}
	ns := t.UnixNano()
	if !time.Unix(0, ns).Equal(t) {
		return 0, frameError(v, "timestamp", 0, ErrUnsupported, "%s overflows int64 nanoseconds", t)
	}
	return ns, nil
}

// Nanos returns t in Unix nanoseconds, clamped to the int64 range (the years 1678 to 2262). Batches store
// milliseconds, so their timestamps can lie outside that range.
func Nanos(t time.Time) int64 {
	ns := t.UnixNano()
	switch {
	case time.Unix(0, ns).Equal(t):
		return ns
	case t.Unix() < 0:
		return math.MinInt64
	}
	return math.MaxInt64
}

// offsetOf returns the offset of the i-th record.
func (enc *Encoding) offsetOf(records []Record, i int) int64 {
	if enc.KeepOffsets {
		return records[i].Offset
	}
	return enc.BaseOffset + int64(i)
}

// checkOffsets verifies that offsets are non-negative and strictly increasing.
func (enc *Encoding) checkOffsets(records []Record, v Version) error {
	if !enc.KeepOffsets {
		if enc.BaseOffset < 0 {
			return frameError(v, "offset", 0, ErrMalformed, "base offset %d is negative", enc.BaseOffset)
		}
		return nil
	}
	last := int64(-1)
	for i := range records {
		if records[i].Offset <= last {
			return frameError(v, "offset", 0, ErrMalformed, "offset %d of record %d is not greater than the previous offset", records[i].Offset, i)
		}
		last = records[i].Offset
	}
	return nil
}
