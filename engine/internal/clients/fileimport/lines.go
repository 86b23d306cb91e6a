package fileimport

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"logbook/engine/record"
)

// lineScanner splits its input at LF, CR LF or, if the first line ends that way, CR.
type lineScanner struct {
	in     *bufio.Reader
	line   int64        // number of the last line read
	offset int64        // bytes read
	check  *TextChecker // if set, each line must pass it
}

// newLineScanner returns a scanner, and a sample of the first lines with LF or CR LF endings.
func newLineScanner(in *bufio.Reader, lines int) (*lineScanner, []byte, error) {
	sample, err := readSample(in, lines)
	if err != nil {
		return nil, nil, err
	}
	all := io.MultiReader(bytes.NewReader(sample), in)
	if at := bytes.IndexAny(sample, "\r\n"); at >= 0 && sample[at] == '\r' && !bytes.HasPrefix(sample[at:], []byte("\r\n")) {
		all, sample = crReader{all}, bytes.ReplaceAll(sample, []byte("\r"), []byte("\n"))
	}
	return &lineScanner{in: bufio.NewReaderSize(all, bufferSize)}, sample, nil
}

// next returns the next line without its ending. The bytes are valid until the next call.
func (s *lineScanner) next() ([]byte, error) {
	line, err := s.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		line = bytes.Clone(line)
	}
	for errors.Is(err, bufio.ErrBufferFull) && len(line) <= MaxBytes {
		var more []byte
		more, err = s.in.ReadSlice('\n')
		line = append(line, more...)
	}
	switch {
	case len(line) > MaxBytes:
		return nil, fmt.Errorf("line %d: the line has more than %d bytes, the limit for one record", s.line+1, MaxBytes)
	case err == io.EOF && len(line) == 0:
		return nil, io.EOF
	case err != nil && err != io.EOF:
		return nil, fmt.Errorf("reading line %d: %w", s.line+1, err)
	}
	s.line++
	s.offset += int64(len(line))
	line = bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))

	if s.check != nil {
		if err := s.check.Check(line); err != nil {
			return nil, fmt.Errorf("line %d: %w", s.line, err)
		}
	}
	return line, nil
}

// crReader converts CR to LF.
type crReader struct{ in io.Reader }

func (c crReader) Read(b []byte) (int, error) {
	n, err := c.in.Read(b)
	copy(b, bytes.ReplaceAll(b[:n], []byte("\r"), []byte("\n")))
	return n, err
}

// readLines returns a parser that makes a record of each line, blank ones included.
func readLines(in *bufio.Reader, opt *Options) (func() (Row, error), error) {
	lines, _, err := newLineScanner(in, 1)
	if err != nil {
		return nil, err
	}

	lines.check = NewTextChecker(opt)
	return func() (Row, error) {
		from := lines.offset
		line, err := lines.next()
		if err != nil {
			return Row{}, err
		}
		return Row{Record: record.Record{Value: append([]byte{}, line...)}, Line: lines.line, Size: int(lines.offset - from)}, nil
	}, nil
}
