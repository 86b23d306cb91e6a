package fileimport

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// DecodeText converts text to UTF-8 from the encoding that its byte-order mark names, or else from
// charset, which Options.Validate has accepted. A TextChecker finds what was not converted.
func DecodeText(in *bufio.Reader, charset string) *bufio.Reader {
	var decoder transform.Transformer = transform.Nop
	if e, err := htmlindex.Get(charset); err == nil && e != unicode.UTF8 {
		decoder = e.NewDecoder()
	} else if head, _ := in.Peek(1); len(head) == 0 || head[0] < 0xef {
		return in // BOMOverride would wait for three bytes, which a typed line need not have
	}
	return bufio.NewReaderSize(transform.NewReader(in, unicode.BOMOverride(decoder)), bufferSize)
}

// charsets tells a user what Options.Charset may be.
const charsets = "a name such as windows-1250, macintosh, shift_jis, gbk or utf-16le; the list is at " +
	"https://encoding.spec.whatwg.org/#names-and-labels"

// TextChecker finds the lines from DecodeText which show that the input has another encoding.
type TextChecker struct {
	opt     *Options
	charset encoding.Encoding // nil if the options name none
	started bool              // a line that is not empty has been checked
	// The lines beyond ASCII that were saved as valid UTF-8, and as something else.
	native, foreign int
}

// NewTextChecker returns a checker for one input.
func NewTextChecker(opt *Options) *TextChecker {
	charset, _ := htmlindex.Get(opt.Charset) // Options.Validate has accepted it, or it is empty
	return &TextChecker{opt: opt, charset: charset}
}

// Check returns an error if the input's next line is not text in the expected encoding.
//
// Exports pad fields with NULs, and a crash leaves runs of them in a log. So a NUL is an error only
// where UTF-16 always has one: in the first line, or alone at the start of a line.
func (c *TextChecker) Check(line []byte) error {
	hasNUL := len(line) > 0 && line[0] == 0 && (len(line) == 1 || line[1] != 0)
	if !c.started {
		hasNUL, c.started = bytes.IndexByte(line, 0) >= 0, len(line) > 0
	}

	switch o := c.opt; {
	case c.charset == unicode.UTF8 && o.Format == Lines:
	case hasNUL && c.charset != unicode.UTF8:
		return fmt.Errorf("the text has zero bytes (NUL); for UTF-16 without a byte-order mark, "+
			"use %s or %s; to keep the NULs of UTF-8 text, use %s",
			o.spell("Charset", "utf-16le"), o.spell("Charset", "utf-16be"), o.spell("Charset", "utf-8"))
	case !utf8.Valid(line):
		return c.notUTF8()
	case c.charset != nil && !strings.Contains(strings.ToLower(o.Charset), "utf"):
		return c.checkConverted(line)
	case c.native == 0 && utf8.RuneCount(line) < len(line):
		c.native++
	}
	return nil
}

func (c *TextChecker) notUTF8() error {
	text := fmt.Sprintf("the text is not UTF-8; correct this line if it is damaged, or else name the "+
		"encoding: %s for a file from Excel, or windows-1250 if it is from Central Europe, and so on",
		c.opt.spell("Charset", "windows-1252"))
	if c.native > 0 || (c.charset != nil && c.charset != unicode.UTF8) { // a mark overrides a charset
		text = "the text is UTF-8, but this line is damaged; correct or delete it"
	}
	if c.opt.Format == Lines {
		text += "; to store the bytes as they are, use " + c.opt.spell("Charset", "utf-8")
	}
	return errors.New(text)
}

// checkConverted returns an error if the charset lacks a byte of the line, or garbles UTF-8. One
// line is no proof of that, since É’ in windows-1252 is valid UTF-8 too.
func (c *TextChecker) checkConverted(line []byte) error {
	const settled = 10 // foreign lines
	if c.foreign < settled && utf8.RuneCount(line) < len(line) {
		saved, err := c.charset.NewEncoder().Bytes(line)
		if err != nil || !utf8.Valid(saved) || utf8.RuneCount(saved) == len(saved) {
			c.foreign++
		} else {
			c.native++
			doubt := fmt.Errorf("%.40q is valid UTF-8, which %s garbles; omit %s, and correct any "+
				"damaged line", saved, c.opt.Charset, c.opt.name("Charset"))
			if c.native > 1 && c.native >= c.foreign {
				return doubt
			} else if c.native >= c.foreign {
				c.opt.notef("%v", doubt)
			}
		}
	}
	if bytes.Contains(line, []byte("\ufffd")) { // what a decoder writes for invalid bytes
		return fmt.Errorf("the text has bytes that are not %s; omit %s if it is UTF-8, or set it to %s",
			c.opt.Charset, c.opt.name("Charset"), charsets)
	}
	return nil
}

// checkLines checks each line of a text that starts in the given line of the input.
func (c *TextChecker) checkLines(text []byte, line int64) error {
	for content := range bytes.Lines(text) {
		if err := c.Check(content); err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
		line++
	}
	return nil
}
