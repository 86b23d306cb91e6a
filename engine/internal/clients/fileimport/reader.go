package fileimport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"logbook/engine/record"
)

// MaxBytes is the maximum number of input bytes for one record.
const MaxBytes = 32 << 20

// ErrInterrupted is what an input returns if it is stopped before its end. A Reader still returns
// the complete rows before it, and drops an unfinished one.
var ErrInterrupted = fmt.Errorf("the input was interrupted: %w", context.Canceled)

// Row is a record and its position in the input.
type Row struct {
	Record record.Record
	Line   int64 // 1-based line on which the record starts
	Size   int   // input bytes consumed
}

// Reader reads the records of one input.
type Reader struct {
	opt   Options
	next  func() (Row, error) // format-specific parser; it returns rows without a key or timestamp
	times timeParser
	csv   *csvReader // nil for other formats
}

// NewReader returns a Reader. Unless opt comes from Survey, it decides from the first lines of the input.
func NewReader(in io.Reader, opt Options) (*Reader, error) {
	if err := opt.Validate(); err != nil {
		return nil, err
	}
	r := &Reader{opt: opt}
	if opt.Format == File {
		r.next = readWhole(in)
		return r, nil
	}
	text, err := openText(in, &opt)
	if err != nil {
		return nil, err
	}
	if r.opt.Format == "" {
		r.opt.Format = detectFormat(text)
	}
	if r.opt.Format == CSV && !opt.survey.done {
		if text, err = surveySample(text, &r.opt); err != nil {
			return nil, err
		}
	}
	r.opt.started, r.opt.TimeFormat = time.Now(), withOffsetField(r.opt.TimeFormat)
	r.times = timeParser{opt: &r.opt, orders: r.opt.survey.orders, hasOffsets: r.opt.survey.hasOffsets}
	for _, note := range r.opt.survey.notes {
		r.opt.notef("%s", note)
	}
	switch r.opt.Format {
	case CSV:
		r.csv, err = newCSVReader(text, &r.opt)
		r.next = r.csv.next
	case Lines:
		r.next, err = readLines(text, &r.opt)
	default:
		r.next, err = newJSONReader(text, &r.opt).next, r.opt.Validate()
	}
	if err != nil {
		return nil, r.opt.explain(err)
	}
	return r, nil
}

func readWhole(in io.Reader) func() (Row, error) {
	done := false
	return func() (Row, error) {
		if done {
			return Row{}, io.EOF
		}
		done = true
		data, err := io.ReadAll(io.LimitReader(in, MaxBytes+1))
		if len(data) > MaxBytes {
			err = fmt.Errorf("the file has more than %d bytes, the limit for one record", MaxBytes)
		}
		return Row{Record: record.Record{Value: data}, Line: 1, Size: len(data)}, err
	}
}

// Next returns the next record, which the caller may keep, or io.EOF at the end of the input. After any other error,
// the caller must stop reading. Parse errors include the line number.
func (r *Reader) Next() (Row, error) {
	row, err := r.next()
	if err != nil {
		return Row{}, r.opt.explain(err)
	}
	if err = r.setKeyAndTime(&row); err == nil && r.opt.Limits != nil {
		err = r.opt.Limits.Check(row.Record)
	}
	if tooLarge, ok := errors.AsType[*sizeError](err); ok && r.opt.Format != File && r.opt.Format != Lines {
		tooLarge.advice = unwrapAdvice(row.Record.Value)
	}
	if refused, ok := errors.AsType[*timeError](err); ok {
		text, _ := timeText(row.Record.Value, r.opt.Time) // it has been read before
		refused.reread = rereadAdvice(text, refused.at, &r.opt)
	}
	if err != nil {
		return Row{}, fmt.Errorf("line %d: %w", row.Line, err)
	}
	return row, nil
}

func (r *Reader) setKeyAndTime(row *Row) (err error) {
	rec := &row.Record
	rec.Key = r.opt.FixedKey
	if r.opt.Key != "" {
		if rec.Key, err = fieldText(rec.Value, r.opt.Key); err != nil {
			return err
		}
	}
	if r.opt.Time == "" {
		return nil
	}
	text, err := timeText(rec.Value, r.opt.Time)
	if err != nil {
		return err
	}
	if rec.Timestamp, err = r.times.parse(text, row.Line); err != nil {
		return fmt.Errorf("parsing field %q: %w", r.opt.Time, r.explainTime(rec.Value, err))
	}
	return nil
}
