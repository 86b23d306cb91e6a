package main

import (
	"context"
	"io"
	"math"
	"os"
	"time"

	"logbook/engine/internal/clients/fileimport"
)

// loaderFlags maps the field names of fileimport.Options to command-line flags, so that error messages name the flag.
var loaderFlags = map[string]string{
	"Format": "--format", "Key": "--key-field", "Time": "--time-field", "TimeFormat": "--time-format", "Location": "--time-zone",
	"Delimiter": "--delimiter", "HeaderLine": "--header-line", "Columns": "--columns", "Numbers": "--numbers",
	"Types": "--types", "NoQuotes": "--no-quotes", "Charset": "--charset",
	"Footer": "--footer", "RepeatedHour": "--repeated-hour",
}

// sampleTime is how long the first rows of a slow pipe wait for more rows to choose the types from.
const sampleTime = time.Second

// loaderSource reads records from CSV, JSON documents, JSON Lines or a whole file, using package fileimport.
type loaderSource struct{ rows *fileimport.Reader }

func (s *loaderSource) next() input {
	row, err := s.rows.Next()
	if err != nil {
		return input{err: err}
	}
	return input{record: row.Record, line: row.Line, size: row.Size}
}

// surveyFile lets the loader decide from all of a file, which starts at the given offset, how to read it.
func (p *produceCmd) surveyFile(ctx context.Context, f *os.File, at int64) (err error) {
	if !p.usesLoader() {
		return nil
	}
	opt := p.load
	opt.File = f.Name()
	p.surveyed[f], err = fileimport.Survey(ctx, func() io.Reader { return io.NewSectionReader(f, at, math.MaxInt64-at) }, opt)
	return err
}

func (p *produceCmd) openLoader(in io.Reader, limits *fileimport.Limits, note func(string)) source {
	opt, ok := p.surveyed[asRegularFile(in)]
	if !ok {
		opt = p.load
		opt.SampleTime = sampleTime
	}
	opt.Note, opt.Limits, opt.FixedKey = note, limits, p.key
	rows, err := fileimport.NewReader(in, opt)
	if err != nil {
		return errorSource{err}
	}
	return &loaderSource{rows: rows}
}
