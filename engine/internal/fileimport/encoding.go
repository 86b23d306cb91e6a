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

	"golang.org/x/text/encoding/charmap"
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

// defaultCharset is what Excel on Western Windows systems saves as plain CSV.
const defaultCharset = "windows-1252"

var errNotUTF8 = errors.New("the text is not UTF-8")

func (o *Options) notUTF8(line int64) error {
	return fmt.Errorf("line %d: %w; set %s to the file's encoding, such as %s, or save the file as UTF-8", line, errNotUTF8, o.name("Charset"), defaultCharset)
}

// charsetAliases turns the usual spellings of a charset's name into one.
var charsetAliases = strings.NewReplacer(" ", "", "-", "", "_", "", "ibm code page", "", "windows code page", "", "windows", "", "cp", "", "ibm", "",
	"latin-1", "1252", "latin1", "1252", "ansi", "1252", "macroman", "macintosh")

// findCharset returns the single-byte charset with the given name, or nil for UTF-8.
func findCharset(name string) (_ *charmap.Charmap, ok bool) {
	key := charsetAliases.Replace(strings.ToLower(name))
	if key == "iso88591" {
		key = "1252" // it differs only in control characters, so files with this label are nearly always Windows-1252
	}
	for _, e := range charmap.All {
		if c, ok := e.(*charmap.Charmap); ok && charsetAliases.Replace(strings.ToLower(c.String())) == key {
			return c, true
		}
	}
	return nil, key == "" || key == "utf8"
}

// convertCharset returns the text as UTF-8.
func convertCharset(text *bufio.Reader, name string) *bufio.Reader {
	if c, _ := findCharset(name); c != nil {
		return bufio.NewReaderSize(transform.NewReader(text, c.NewDecoder()), bufferSize)
	}
	return text
}

// findWindows1252 reports whether the input is plausibly Windows-1252, and returns its first word that is not ASCII. The
// input must not have any UTF-8 character, which would mean that it is damaged or mixed, nor the long runs of high bytes
// that other scripts have.
func findWindows1252(raw io.Reader) (example string, ok bool) {
	in, err := decodeText(raw)
	if err != nil {
		return "", false
	}
	var word []rune
	for run, high := 0, false; ; {
		r, size, err := in.ReadRune()
		if size > 1 {
			return "", false
		}
		if r == utf8.RuneError {
			_ = in.UnreadRune()
			b, _ := in.ReadByte()
			r, high = charmap.Windows1252.DecodeByte(b), true
			run++
			if run > 3 || r == utf8.RuneError {
				return "", false
			}
		} else {
			run = 0
		}
		switch {
		case example != "":
		case r >= 'A' && r != '|':
			word = append(word[max(0, len(word)-39):], r)
		case high:
			example = string(word)
		default:
			word = word[:0]
		}
		if err != nil {
			return example, err == io.EOF
		}
	}
}
