package main

import (
	"context"
	"time"

	"logbook/engine/internal/browse"
	"logbook/engine/internal/quantity"
	"logbook/engine/stream"
)

// positionHelp describes the syntax of a log position in flag help.
const positionHelp = "earliest, latest, an offset, -N (N records before the end), a time (2001-01-31T12:00:00Z) or an age (90m, 7d)"

// parsePosition parses a flag value that selects a position in a partition, such as "earliest", an offset or a time.
func parsePosition(s string) (quantity.Position, error) {
	p, err := quantity.ParsePosition(s, time.Now())
	if err != nil {
		return p, usageError{err}
	}
	return p, nil
}

// resolveOffset converts a position that the user gave, such as "earliest" or a time, to an offset in one partition.
func resolveOffset(ctx context.Context, t stream.Transport, p quantity.Position, bounds browse.Range) (int64, error) {
	switch p.Kind {
	case "earliest":
		return bounds.Start, nil
	case "latest":
		return bounds.End, nil
	case "time":
		return t.Offset(ctx, bounds.Partition, stream.AtTime, p.At)
	case "last":
		last, err := bounds.Last(ctx, t, p.Offset, nil)
		return last.Start, err
	}
	return p.Offset, nil
}
