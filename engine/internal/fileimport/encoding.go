package fileimport

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const bufferSize = 64 << 10

var signatures = map[string]string{
	"gzip": "\x1f\x8b", "zstd": "\x28\xb5\x2f\xfd", "xz": "\xfd7zXZ\x00", "zip or Office": "PK\x03\x04", "SQLite": "SQLite format 3\x00",
	"Parquet": "PAR1\x15", "bzip2": "BZh91AY&SY", "PDF": "%PDF-", "binary Avro": "Obj\x01",
}

// BinaryKind names the binary file format that the input starts with, or returns "". It consumes nothing.
func BinaryKind(in *bufio.Reader) string {
	for kind, signature := range signatures {
		if startsWith(in, signature) {
			return kind
		}
	}
	return ""
}

// startsWith reports whether the input begins with the prefix. It peeks one byte at a time, so that it does not block
// on a short line from a terminal.
func startsWith(in *bufio.Reader, prefix string) bool {
	for i := range len(prefix) {
		if head, _ := in.Peek(i + 1); len(head) <= i || head[i] != prefix[i] {
			return false
		}
	}
	return true
}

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

// decodeText returns the input as UTF-8 without a byte-order mark, decompressing gzip.
func decodeText(raw io.Reader) (*bufio.Reader, error) {
	in := bufio.NewReaderSize(&stickyReader{in: raw}, bufferSize)
	if BinaryKind(in) == "gzip" {
		z, err := gzip.NewReader(in)
		if err != nil {
			return nil, fmt.Errorf("cannot decompress the input: %w", err)
		}
		in = bufio.NewReaderSize(z, bufferSize)
	}
	if kind := BinaryKind(in); kind != "" {
		return nil, fmt.Errorf("line 1: this is a %s file; unpack it, or export it as CSV or JSON", kind)
	}
	if startsWith(in, "\xff\xfe") || startsWith(in, "\xfe\xff") {
		in = bufio.NewReaderSize(transform.NewReader(in, unicode.BOMOverride(transform.Nop)), bufferSize)
	}
	for startsWith(in, "\ufeff") {
		_, _ = in.Discard(len("\ufeff"))
	}
	if head, _ := in.Peek(2); bytes.IndexByte(head, 0) >= 0 {
		return nil, errors.New("line 1: found zero bytes (NUL), which suggest UTF-32, or UTF-16 without a byte-order mark; save the file as UTF-8")
	}
	return in, nil
}
