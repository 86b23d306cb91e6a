package fileimport

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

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
