package fileimport

import (
	"bufio"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
)

const bufferSize = 64 << 10

// stickyReader keeps returning the first read error. Without it, bufio.Reader.Peek would report the error once and
// lose it.
type stickyReader struct {
	in  io.Reader
	err error
}

func (r *stickyReader) Read(b []byte) (n int, _ error) {
	if r.err == nil {
		n, r.err = r.in.Read(b)
	}
	return n, r.err
}

// openText returns the input as UTF-8, decompressing gzip.
func openText(raw io.Reader, opt *Options) (*bufio.Reader, error) {
	in := bufio.NewReaderSize(&stickyReader{in: raw}, bufferSize)
	if BinaryKind(in) == "gzip" {
		z, err := gzip.NewReader(in)
		if err != nil {
			return nil, fmt.Errorf("cannot decompress the input: %w", err)
		}
		in = bufio.NewReaderSize(z, bufferSize)
	}

	if kind := BinaryKind(in); kind != "" {
		return nil, fmt.Errorf("line 1: this is a %s file; unpack it or export it as CSV or JSON, "+
			"or store it as one record with %s", kind, opt.spell("Format", File))
	}
	return DecodeText(in, opt.Charset), nil
}

func isInterruption(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// contextReader stops reading when its context ends.
type contextReader struct {
	ctx context.Context
	in  io.Reader
}

func (r contextReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.in.Read(b)
}
