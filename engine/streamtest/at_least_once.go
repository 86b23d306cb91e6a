package streamtest

import (
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/internal/conformance"
)

// TestLoop checks that a consumer loop processes every record at least once, despite crashes.
//
// It runs the loop over eight records, crashes it at one of them, and restarts it with a new consumer of the same
// name. It repeats this for each record. The check fails if a record is skipped, or if a restart after a complete run
// processes any record again.
//
// The loop must call handle for each record, on any goroutine, and return at the end of the log. Its own panics
// propagate to the caller. The open function must return a client for a log without topics.
func TestLoop(open func() (*stream.Client, error), loop func(c *stream.Consumer, handle func(record.Record))) error {
	return conformance.Loop(open, loop)
}
