package wire

import (
	"time"

	"logbook/engine/record"
)

// FromRecord converts r to its JSON representation without copying its byte slices.
func FromRecord(r record.Record) Record {
	out := Record{Offset: r.Offset, Timestamp: new(r.Timestamp.UnixMilli()), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, Header{Key: h.Key, Value: h.Value})
	}
	return out
}

// Record converts r to a record.Record without copying its byte slices.
func (r Record) Record() record.Record {
	out := record.Record{Offset: r.Offset, Key: r.Key, Value: r.Value}
	if r.Timestamp != nil {
		out.Timestamp = time.UnixMilli(*r.Timestamp)
	}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, record.Header{Key: h.Key, Value: h.Value})
	}
	return out
}
