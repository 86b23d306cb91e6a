// Package kafkalite recognizes the names in a kafka-lite data directory.
package kafkalite

import "regexp"

var (
	// PartitionDir matches a partition inside a topic's directory, and captures its number.
	PartitionDir = regexp.MustCompile(`^(?:partition-)?(\d{1,9})$`)
	// FlatDir matches a partition at the top level, and captures its topic and its number.
	FlatDir = regexp.MustCompile(`^(.+)-(\d{1,9})$`)
	// Segment matches the files of a partition that an import reads.
	Segment = regexp.MustCompile(`^\d{20}\.log$`)
)
