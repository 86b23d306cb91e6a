package main

import (
	"strconv"
	"strings"

	"logbook/engine/internal/quantity"
)

// byteSize is a flag value such as 1048576, 1MiB or 1.5GB.
type byteSize int64

func (s *byteSize) String() string { return strconv.FormatInt(int64(*s), 10) }

func (s *byteSize) Type() string { return "int64" }

func (s *byteSize) Set(v string) error {
	// Strip a "/s" suffix, because this type also parses rates such as 10MB/s.
	n, err := quantity.Size(strings.TrimSuffix(strings.TrimSpace(v), "/s"))
	*s = byteSize(n)
	return err
}
