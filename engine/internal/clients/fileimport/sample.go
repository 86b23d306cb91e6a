package fileimport

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// The delimiter and the header are found in the first sampleLines lines, or about maxSample bytes.
const (
	sampleLines = 100
	maxSample   = 1 << 20
)

// readSample reads the first lines of the input.
func readSample(in *bufio.Reader, lines int) ([]byte, error) {
	var sample []byte
	for lines > 0 && len(sample) < maxSample {
		part, err := in.ReadSlice('\n')
		sample = append(sample, part...)
		switch err {
		case nil:
			lines--
		case bufio.ErrBufferFull:
		case io.EOF:
			return sample, nil
		case ErrInterrupted: // the next read returns it again
			return sample[:bytes.LastIndexAny(sample, "\r\n")+1], nil
		default:
			return nil, fmt.Errorf("reading line %d: %w", bytes.Count(sample, []byte("\n"))+1, err)
		}
	}
	return sample, nil
}

// sampleLines returns the most lines that are read before the first record is returned.
func (o *Options) sampleLines() int { return cmp.Or(o.shortSample, sampleLines+o.HeaderLine) }

// surveySample surveys the first lines of a CSV input that cannot be read twice. It returns a
// reader for all the input.
func surveySample(in *bufio.Reader, opt *Options) (*bufio.Reader, error) {
	if opt.SampleTime > 0 {
		in, opt.shortSample = awaitSample(in, *opt)
	}
	sample, err := readSample(in, opt.sampleLines())
	if err != nil {
		return nil, err
	}

	whole := sample
	if len(sample) >= maxSample {
		whole = sample[:bytes.LastIndexAny(sample, "\r\n")+1]
	}
	partial := opt.shortSample > 0 || len(sample) >= maxSample ||
		bytes.Count(sample, []byte("\n")) >= sampleLines
	if !partial { // the input has stopped, so Peek does not block
		_, end := in.Peek(1)
		partial = errors.Is(end, ErrInterrupted)
	}

	// Ignore an error: the sample may end inside a row, and the Reader reports a real one when it gets there.
	s, _ := surveyText(whole, partial, *opt)
	s.opt.Charset = opt.Charset
	*opt = s.opt
	return prepend(sample, in), nil
}

// surveyText surveys text that has been decoded.
func surveyText(text []byte, partial bool, opt Options) (*surveyor, error) {
	opt.Charset = "utf-8"
	s := &surveyor{opt: opt, open: func() io.Reader { return bytes.NewReader(text) }, partial: partial}
	return s, s.run()
}

func prepend(head []byte, rest io.Reader) *bufio.Reader {
	return bufio.NewReaderSize(io.MultiReader(bytes.NewReader(head), rest), bufferSize)
}

// awaitSample waits for a full sample or, from opt.SampleTime after the first bytes, for one with a
// record. It returns a reader for all the input and, in the second case, the number of lines.
func awaitSample(in *bufio.Reader, opt Options) (all *bufio.Reader, shortSample int) {
	_, _ = in.Peek(1) // errors are sticky, here and below
	timeout, cancel := context.WithTimeout(context.Background(), opt.SampleTime)
	defer cancel()

	var head []byte
	for lines := 0; in.Buffered() > 0; {
		part, _ := in.Peek(in.Buffered())
		head = append(head, part...)
		lines += bytes.Count(part, []byte("\n"))
		_, _ = in.Discard(len(part))
		if lines >= opt.sampleLines() || len(head) >= maxSample {
			break
		}

		rest := fill(in)
		select {
		case <-rest.filled:
		case <-timeout.Done():
			if lines > 0 && suffices(head[:bytes.LastIndexByte(head, '\n')+1], lines, opt) {
				return prepend(head, rest), lines
			}
			<-rest.filled
		}
	}
	return prepend(head, in), 0
}

// fillingReader is a bufio.Reader for which another goroutine may still be waiting.
type fillingReader struct {
	in     *bufio.Reader
	filled chan struct{} // closed when in has data, or has ended
}

func fill(in *bufio.Reader) fillingReader {
	r := fillingReader{in: in, filled: make(chan struct{})}
	go func() {
		defer close(r.filled)
		_, _ = in.Peek(1)
	}()
	return r
}

func (r fillingReader) Read(b []byte) (int, error) {
	<-r.filled
	return r.in.Read(b)
}

// maxPreamble is the most lines that are awaited while a sample has a mistake, which may only be a
// title whose table has not arrived.
const maxPreamble = 10

// suffices reports whether the first lines of an input show its header and a record, or a mistake.
func suffices(sample []byte, lines int, opt Options) bool {
	onlyComments := true
	for line := range bytes.Lines(sample) {
		line = bytes.TrimSpace(line)
		onlyComments = onlyComments && (len(line) == 0 || commentMarker.Match(line))
	}
	if onlyComments {
		return false
	}

	opt.shortSample = lines
	s, err := surveyText(sample, true, opt)
	if err != nil {
		return lines >= opt.HeaderLine+maxPreamble
	}
	return s.records > 0
}

// mayContradictSample reports whether a line would have been in the sample, had that not ended
// early. Such a line is refused if it would have changed a decision.
func (o *Options) mayContradictSample(line int64) bool {
	return o.shortSample > 0 && line <= int64(sampleLines+o.HeaderLine)
}

// confirmType returns an error if a cell would have given its column another type.
func (c *column) confirmType(cell string, line int64, opt *Options) error {
	if c.forced {
		return nil
	}
	c.observe(cell, line, opt)
	kind, note := c.decide(opt)
	c.kind = cmp.Or(c.kind, kind)

	if kind != c.kind {
		return fmt.Errorf("%.40q gives it the type %s, but the rows that arrived first gave it the "+
			"type %s; use %s", cell, kind, c.kind, opt.spell("Types", map[string]string{c.name: kind}))
	}
	if note != "" && !c.noted && !c.tally.isText() {
		c.noted = true
		opt.notef("%s", note)
	}
	return nil
}

// confirmOneColumn returns an error if a row may belong to a table, and the lines before it to a
// title.
func (r *csvReader) confirmOneColumn(row csvRow) error {
	isExplicit := r.opt.Delimiter != "" || r.opt.HeaderLine > 0 || len(r.opt.Columns) > 0
	if isExplicit || !strings.ContainsAny(row.cells[0], ";\t|") {
		return nil
	}
	return fmt.Errorf("line %d has a delimiter, but the lines that arrived first have one column; "+
		"use %s if it is the header, or otherwise %s", row.line,
		r.opt.spell("HeaderLine", row.line), r.opt.spell("HeaderLine", r.headerLine))
}
