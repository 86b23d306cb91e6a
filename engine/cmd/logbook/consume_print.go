package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"unicode"

	"logbook/engine/internal/clients/query"
)

// explainEmptyOutput prints a note on why no record was printed.
func (c *consumeCmd) explainEmptyOutput(w io.Writer, names []string) {
	what := strings.Join(names, ", ")
	switch {
	case c.matcher.HasFilter():
		fmt.Fprintf(w, "note: none of the records that were read from %s matches\n", what)
	case c.fromGroup != "":
		fmt.Fprintf(w, "note: %s has no records to read after the committed offsets of group %s\n", what, c.fromGroup)
	case c.until != "":
		fmt.Fprintf(w, "note: %s has no records between the start position and %s\n", what, c.until)
	case c.last > 0 || c.begin.Kind == "earliest":
		fmt.Fprintf(w, "note: %s has no records; use --follow to wait for new ones\n", what)
	default:
		fmt.Fprintf(w, "note: %s has no records at or after %s; use --follow to wait for new ones\n", what, c.from)
	}
}

func (c *consumeCmd) notef(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noteLocked(fmt.Sprintf(format, args...))
}

// noteLocked prints a note. It drops control characters, because the text may quote a record or a schema.
func (c *consumeCmd) noteLocked(text string) {
	c.progress.clear()
	fmt.Fprintln(c.notes, "note:", strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text))
}

func (c *consumeCmd) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.out.Flush()
}

// maxDecodeNotes limits the notes about single records that cannot be decoded. A summary follows at the end.
const maxDecodeNotes = 10

func (c *consumeCmd) printIfMatch(ctx context.Context, r *query.Record) error {
	if ok, err := c.matcher.Match(ctx, r); !ok {
		if err == nil && r.Problem() != nil && (c.follow || c.group != "") { // the summary may be a long way off
			c.mu.Lock()
			defer c.mu.Unlock()
			c.noteProblemLocked(r)
		}
		return err
	}
	if err := c.matcher.Decode(ctx, r); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.count > 0 && c.seen >= c.count {
		return errCountReached
	}
	c.seen++
	c.progress.clear()
	c.noteProblemLocked(r)
	err := c.write(r)
	if err == nil && c.seen == c.count {
		err = errCountReached
	}
	return err
}

func (c *consumeCmd) noteProblemLocked(r *query.Record) {
	if err := r.Problem(); err != nil && c.undecodable < maxDecodeNotes {
		c.undecodable++
		c.noteLocked(fmt.Sprintf("cannot decode offset %d of %s/%d: %v", r.Offset, r.Topic, r.Partition, err))
	}
}
