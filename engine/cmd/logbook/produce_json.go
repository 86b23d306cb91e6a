package main

import (
	"fmt"
	"io"

	"logbook/engine/internal/clients/fileimport"
	"logbook/engine/internal/clients/recordjson"
	"logbook/engine/internal/quantity"
)

// jsonSource reads --format json, in which each JSON document describes a record's key, value and headers.
type jsonSource struct {
	scanner *fileimport.JSONScanner
	warn    func(note string)
	warned  bool // the warning about timestamps in seconds has been printed
}

func newJSONSource(in io.Reader, warn func(note string)) *jsonSource {
	return &jsonSource{scanner: fileimport.NewJSONScanner(in), warn: warn}
}

func (s *jsonSource) next() input {
	row, err := s.scanner.Next()
	if err != nil {
		return input{err: err}
	}
	i := input{line: row.Line, size: row.Size}
	if i.record, err = recordjson.Parse(row.Record.Value); err != nil {
		i.err = fmt.Errorf("line %d: %w", i.line, err)
	}
	if at := i.record.Timestamp; !at.IsZero() && quantity.LooksLikeSeconds(at.UnixMilli()) && !s.warned {
		s.warned = true
		s.warn(fmt.Sprintf("line %d has a time in 1970, probably seconds instead of milliseconds; retention may delete such records at once", i.line))
	}
	return i
}
