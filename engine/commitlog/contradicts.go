package commitlog

import (
	"bytes"
	"slices"

	"logbook/engine/record"
)

// Contradicts reports whether the log holds other records than b from offset base on. It ignores
// timestamps, which a client may set anew for a retry, and records that are gone or unreadable.
func (l *Log) Contradicts(b *Batch, base int64) bool {
	frames, err := record.ParseAll(b.format, b.buf)
	if err != nil {
		return false
	}
	var sent []record.Record
	for _, f := range frames {
		records, err := f.Records()
		if err != nil {
			return false
		}
		sent = append(sent, records...)
	}

	for stored, err := range l.Records(base) {
		i := stored.Offset - base
		if err != nil || i < 0 || i >= int64(len(sent)) {
			break
		}
		if !sameContent(stored, sent[i]) {
			return true
		}
		if i == int64(len(sent))-1 {
			break // do not read the next batch
		}
	}
	return false
}

func sameContent(a, b record.Record) bool {
	sameHeader := func(a, b record.Header) bool { return a.Key == b.Key && sameBytes(a.Value, b.Value) }
	return sameBytes(a.Key, b.Key) && sameBytes(a.Value, b.Value) &&
		slices.EqualFunc(a.Headers, b.Headers, sameHeader)
}

// sameBytes tells null from empty, since a null value is a tombstone.
func sameBytes(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }
