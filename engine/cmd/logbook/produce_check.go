package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"logbook/engine/internal/clients/fileimport"
)

// errNothingStored is added to an error in the input if no record was produced.
var errNothingStored = errors.New("nothing was stored")

// checkedSource applies --null and --header, and refuses a record that the topic would reject or
// delete.
type checkedSource struct {
	source
	p           *produceCmd
	limits      fileimport.Limits
	keepExpired bool
}

// openChecked returns the records of an input, as they will be sent.
func (p *produceCmd) openChecked(in io.Reader, warn func(note string)) source {
	isFile := asRegularFile(in) != nil
	now := time.Now
	if isFile {
		now = func() time.Time { return p.started } // both passes must agree
	}

	// A pipe that mirrors a live topic often starts with a few records that are about to be deleted.
	s := &checkedSource{p: p, keepExpired: !isFile && p.format == "json"}
	s.limits = fileimport.NewLimits(p.settings, now)
	s.limits.MaxKeyBytes = p.maxKeyBytes
	s.source = p.openSource(in, &s.limits, warn)
	return s
}

func (s *checkedSource) next() input {
	i := s.source.next()
	if i.err != nil {
		return i
	}

	r := &i.record
	if s.p.null && len(r.Value) == 0 {
		r.Value = nil
	}
	r.Headers = append(r.Headers, s.p.fixed...)

	switch err := s.limits.Check(*r); {
	case r.Size() > maxRecordBytes:
		i.err = fmt.Errorf("line %d: the record has %d bytes, over the native protocol's limit of %d; "+
			"use a Kafka client", i.line, r.Size(), maxRecordBytes)
	case err == nil:
	case s.keepExpired && errors.Is(err, fileimport.ErrExpired):
		i.expired = true
	case s.p.format == "lines" && errors.Is(err, fileimport.ErrNoKey):
		i.err = fmt.Errorf("line %d: %w; see --key-separator", i.line, err)
	default:
		i.err = fmt.Errorf("line %d: %w", i.line, err)
	}
	return i
}

// validateFile parses the whole file and seeks back, to find errors before anything is sent.
func (p *produceCmd) validateFile(ctx context.Context, f *os.File) error {
	at, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	if err := p.surveyFile(ctx, f, at); err != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("%w; %w", err, errNothingStored))
	}

	s := p.openChecked(f, func(string) {})
	for ctx.Err() == nil {
		i := s.next()
		if i.err == io.EOF {
			break
		}
		if i.err != nil {
			return fmt.Errorf("%w; %w", i.err, errNothingStored)
		}
	}

	if _, err := f.Seek(at, io.SeekStart); err != nil {
		return err
	}
	return ctx.Err()
}
