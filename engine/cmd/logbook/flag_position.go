package main

import (
	"time"

	"logbook/engine/internal/quantity"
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
