package fileimport

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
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

// DecodeText converts text to UTF-8 from the encoding that its byte-order mark names, or else from
// charset, which Options.Validate has accepted. Options.CheckText finds what was not converted.
func DecodeText(in *bufio.Reader, charset string) *bufio.Reader {
	var decoder transform.Transformer = transform.Nop
	if e, err := htmlindex.Get(charset); err == nil && e != unicode.UTF8 {
		decoder = e.NewDecoder()
	} else if head, _ := in.Peek(1); len(head) == 0 || head[0] < 0xef {
		return in // BOMOverride would wait for three bytes, which a typed line need not have
	}
	return bufio.NewReaderSize(transform.NewReader(in, unicode.BOMOverride(decoder)), bufferSize)
}

// CheckText returns an error if a line that DecodeText returned shows that the input has another
// encoding. first is set up to the first line that is not empty.
//
// Exports pad fields with NULs, and a crash leaves runs of them in a log. So a NUL is an error only
// where UTF-16 always has one: in the first line, or alone at the start of a line.
func (o *Options) CheckText(line []byte, first bool) error {
	hasNUL := len(line) > 0 && line[0] == 0 && (len(line) == 1 || line[1] != 0)
	if first {
		hasNUL = bytes.IndexByte(line, 0) >= 0
	}
	if !hasNUL && o.Charset == "" && utf8.Valid(line) {
		return nil
	}

	charset, _ := htmlindex.Get(o.Charset)
	switch {
	case charset == unicode.UTF8 && o.Format == Lines:
		return nil
	case hasNUL && charset != unicode.UTF8:
		return fmt.Errorf("the text has zero bytes (NUL); for UTF-16 without a byte-order mark, "+
			"use %s or %s; to keep the NULs of UTF-8 text, use %s",
			o.spell("Charset", "utf-16le"), o.spell("Charset", "utf-16be"), o.spell("Charset", "utf-8"))
	case !utf8.Valid(line):
		return o.notUTF8()
	case charset != nil && !isUnicode(o.Charset) && bytes.Contains(line, []byte("\ufffd")):
		return fmt.Errorf("the text has bytes that are not %s; set %s to the file's encoding",
			o.Charset, o.name("Charset"))
	}
	return nil
}

// isUnicode reports whether a charset can hold U+FFFD, which decoders write for invalid bytes.
func isUnicode(charset string) bool { return strings.Contains(strings.ToLower(charset), "utf") }

func (o *Options) notUTF8() error {
	advice := fmt.Sprintf("name its encoding: %s for a file from Excel, or windows-1250 if it is "+
		"from Central Europe, and so on", o.spell("Charset", "windows-1252"))
	if o.Format == Lines {
		advice += "; to store the bytes as they are, use " + o.spell("Charset", "utf-8")
	}
	return errors.New("the text is not UTF-8; " + advice)
}

// checkLines applies CheckText to each line of a text that starts in the given line of the input.
func (o *Options) checkLines(text []byte, line int64) error {
	first := line == 1
	for content := range bytes.Lines(text) {
		if err := o.CheckText(content, first); err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
		first = false
		line++
	}
	return nil
}
