// Package recordjson writes records as JSON without loss, and parses that form and those of kcat
// and rpk.
package recordjson

import (
	"logbook/engine/wire"
)

// Record is the lossless record format that consume --json prints and produce --format json reads.
type Record struct {
	Topic     string    `json:"topic,omitempty"`
	Partition *int      `json:"partition,omitempty"`
	Offset    *int64    `json:"offset,omitempty"`
	Timestamp *int64    `json:"timestamp_ms,omitempty"`
	Key       jsonBytes `json:"key"`
	Value     jsonBytes `json:"value"`
	Headers   []header  `json:"headers,omitempty"`
}

// header is a record header. Headers are encoded as a list because names may repeat.
type header struct {
	Name  jsonBytes `json:"name"`
	Value jsonBytes `json:"value"`
}

// New returns the lossless JSON form of a record.
func New(topic string, partition int, r wire.Record) Record {
	out := Record{Topic: topic, Partition: &partition, Offset: &r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, header{Name: []byte(h.Key), Value: h.Value})
	}
	return out
}
