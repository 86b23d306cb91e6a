package record

import (
	"fmt"
	"time"

	"logbook/engine/internal/printable"
)

// String formats the record on one line, with text quoted and binary data in hex. The format is not meant to be parsed.
func (r Record) String() string {
	s := fmt.Sprintf("offset=%d", r.Offset)
	if !r.Timestamp.IsZero() {
		s += " time=" + r.Timestamp.UTC().Format(time.RFC3339Nano)
	}
	s += " key=" + printable.Quote(r.Key) + " value=" + printable.Quote(r.Value)
	if len(r.Headers) > 0 {
		s += fmt.Sprintf(" headers=%v", r.Headers)
	}
	return s
}

// String formats the header as "key"="value", with a binary value in hex.
func (h Header) String() string { return fmt.Sprintf("%q=%s", h.Key, printable.Quote(h.Value)) }
