package query

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/clients/fetcher"
	"logbook/engine/stream"
)

const (
	bufferBytes = 64 << 20 // limit on the matches that a scan holds, shared by its partitions
	windowBytes = 4 << 20  // target size of one step of a backward scan
	maxWindow   = 100_000  // offsets in one step of a backward scan
	// recordOverhead approximates the memory of a Record without its key, value and headers.
	recordOverhead = 256
)

// ErrPaused is returned by Scan.Next when Scan.Pause asks for it.
var ErrPaused = errors.New("query: the scan is paused")

// Scan reads the matching records of some spans. Set its fields before the first call.
type Scan struct {
	Transport stream.Transport
	Matcher   *Matcher
	Spans     []Span
	// Backward makes Next start at the end. A log can only be read forward, so it fetches successively earlier windows of
	// offsets and reverses each.
	Backward bool
	// Limit is the number of records that the caller expects to take from Next, or 0 for all. It limits reading ahead.
	Limit int
	// Progress, if set, is called after every fetch, with the number of offsets read and their total.
	Progress func(done, total int64)
	// Pause, if set, is called before Next reads more records, but only once Positions has changed.
	Pause func() bool

	Scanned int64 // number of records read

	cursors     []*cursor
	done, total int64
	moved       bool // Positions has changed
}

// cursor is a scan's state in one partition.
type cursor struct {
	browse.Range          // the offsets that remain to be read
	found        []Record // matches that have been read but not returned, in the order of the scan
	passed       int64    // the records that have been read, and are no longer in Range
	deleted      bool     // retention removed records before they were read
	reader       *fetcher.Reader

	// The remaining fields are for a backward scan.
	window  int64     // number of offsets that the next step reads
	steps   int       // number of steps taken
	lowest  int64     // lowest offset read so far
	ceiling time.Time // if not zero, every record in Range is older than this
}

func (c *cursor) exhausted() bool { return c.Start >= c.End }

func (s *Scan) init() {
	if s.cursors != nil {
		return
	}
	for _, span := range s.Spans {
		r := span.Range()
		c := &cursor{Range: r, lowest: r.End, window: int64(max(8, min(s.Limit, 2*s.Limit/len(s.Spans))))}
		c.reader = browse.NewReader(s.Transport.Fetch, r.Partition)
		c.reader.SkipDeleted = func(_, _ int64) bool {
			c.deleted = true
			return true
		}
		s.cursors = append(s.cursors, c)
		s.total += r.End - r.Start
	}
}

// Each calls visit for every match, one partition after the other. The record is valid only during the call, and is
// decoded only as far as the filters needed.
func (s *Scan) Each(ctx context.Context, visit func(*Record) error) error {
	s.init()
	for _, c := range s.cursors {
		for !c.exhausted() {
			err := s.readForward(ctx, c, func(r *Record) (bool, error) { return true, visit(r) })
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// Next returns the next match, decoded, or nil after the last one. Partitions are merged by timestamp, and each stays in
// offset order. A match is returned only when no other partition can supply one that belongs before it.
//
// Errors: ErrPaused, *DecoderError, stream.ErrTopicRecreated, those of the Transport.
func (s *Scan) Next(ctx context.Context) (*Record, error) {
	s.init()
	for {
		first, unread := s.choose()
		if unread == nil && first == nil {
			return nil, nil
		}
		if unread == nil {
			r := first.found[0]
			first.found[0], first.found, s.moved = Record{}, first.found[1:], true
			return &r, s.Matcher.Decode(ctx, &r)
		}
		if s.moved && s.Pause != nil && s.Pause() {
			return nil, ErrPaused
		}
		before, fill := s.position(unread), s.fillForward
		if s.Backward {
			fill = s.fillBackward
		}
		if err := fill(ctx, unread); err != nil {
			return nil, err
		}
		s.moved = s.moved || s.position(unread) != before
	}
}

// choose returns the partition with the first buffered match, and a partition that must be read before that match is
// returned. Either can be nil.
func (s *Scan) choose() (first, unread *cursor) {
	for _, c := range s.cursors {
		if len(c.found) > 0 && (first == nil || c.found[0].Timestamp.Before(first.found[0].Timestamp) != s.Backward) {
			first = c
		}
	}
	for _, c := range s.cursors {
		if len(c.found) > 0 || c.exhausted() {
			continue
		}
		if first != nil && !c.ceiling.IsZero() && !first.found[0].Timestamp.Before(c.ceiling) {
			continue
		}
		if unread == nil || c.isNewerThan(unread) {
			unread = c
		}
	}
	return first, unread
}

// isNewerThan orders the partitions of a backward scan, so that they move back in time together.
func (c *cursor) isNewerThan(other *cursor) bool {
	if c.ceiling.IsZero() || other.ceiling.IsZero() {
		return c.steps < other.steps
	}
	return c.ceiling.After(other.ceiling)
}

// isFull reports whether a partition has buffered as many matches as it may. One match is always allowed.
func (s *Scan) isFull(c *cursor, size int) bool {
	return (s.Limit > 0 && len(c.found) >= s.Limit) || size >= bufferBytes/len(s.cursors)
}

// keep buffers a match and returns its size. It copies the record, which would otherwise retain the whole response.
func (c *cursor) keep(r *Record) int {
	c.found = append(c.found, *r)
	c.found[len(c.found)-1].Record = r.Clone()
	return r.memory()
}

func (r *Record) memory() int {
	return recordOverhead + r.Size() + len(r.DecodedKey) + len(r.DecodedValue) + len(r.key.repaired) + len(r.value.repaired)
}

func (s *Scan) fillForward(ctx context.Context, c *cursor) error {
	size := 0
	return s.readForward(ctx, c, func(r *Record) (bool, error) {
		size += c.keep(r)
		return !s.isFull(c, size), nil
	})
}

// readForward fetches once, and passes the matches to visit until it returns false.
func (s *Scan) readForward(ctx context.Context, c *cursor, visit func(*Record) (more bool, err error)) error {
	defer func(start int64) { s.report(c.Start - start) }(c.Start)
	f, err := c.fetch(ctx, c.Start)
	if err != nil {
		return err
	}
	var r Record
	for _, stored := range f.Records {
		r, c.Start = NewRecord(c.Partition, stored), stored.Offset+1
		r.rank = c.passed
		c.passed++
		s.Scanned++
		match, err := s.Matcher.Match(ctx, &r)
		if err != nil {
			return err
		}
		if !match {
			continue
		}
		if more, err := visit(&r); err != nil || !more {
			return err
		}
	}
	c.Start = f.NextOffset
	return nil
}

// fillBackward reads the last window of the remaining offsets, and buffers its matches, newest first.
func (s *Scan) fillBackward(ctx context.Context, c *cursor) error {
	low := max(c.Start, c.End-c.window)
	end, read, kept := low, 0, 0 // end is where the remaining offsets will end
	var count, dropped int64     // the records of the window, and those of them below end
	var newest time.Time
	var r Record
	for from := low; from < c.End; {
		f, err := c.fetch(ctx, from)
		if err != nil {
			return err
		}
		for _, stored := range f.Records {
			r, read = NewRecord(c.Partition, stored), read+stored.Size()
			count++
			r.rank = count
			if r.Reread = stored.Offset >= c.lowest; !r.Reread {
				s.Scanned++
			}
			if stored.Timestamp.After(newest) {
				newest = stored.Timestamp
			}
			match, err := s.Matcher.Match(ctx, &r)
			if err != nil {
				return err
			}
			if !match {
				continue
			}
			for len(c.found) > 0 && s.isFull(c, kept) { // drop the oldest match, and read it again later
				end, kept = c.found[0].Offset+1, kept-c.found[0].memory()
				dropped = c.found[0].rank
				c.found[0], c.found = Record{}, c.found[1:]
			}
			kept += c.keep(&r)
		}
		from = f.NextOffset
	}
	slices.Reverse(c.found)
	for i := range c.found {
		c.found[i].rank = c.passed + count - c.found[i].rank
	}
	c.passed += count - dropped

	growth := int64(4)
	if len(c.found) == 0 { // matches are rare, so small windows would only fetch the same batch repeatedly
		growth = 64
	}
	c.window = max(1, min(growth*c.window, maxWindow, (c.End-low)*windowBytes/int64(max(read, 1))))
	s.report(c.End - end)
	c.End, c.lowest, c.steps = end, min(c.lowest, low), c.steps+1
	return s.lowerCeiling(ctx, c, newest)
}

// lowerCeiling checks that no remaining record is newer than those just read, which would let the scan return other
// partitions' matches without finishing this one. Timestamps can be out of order, so it asks the log's time index.
func (s *Scan) lowerCeiling(ctx context.Context, c *cursor, newest time.Time) error {
	if c.exhausted() || len(c.found) > 0 || len(s.cursors) == 1 || newest.UnixMilli() < 0 {
		return nil
	}
	ceiling := time.UnixMilli(newest.UnixMilli() + 1)
	if !c.ceiling.IsZero() && !ceiling.Before(c.ceiling) {
		return nil
	}
	first, err := s.Transport.Offset(ctx, c.Partition, stream.AtTime, ceiling)
	if err != nil {
		return fmt.Errorf("looking up a time in partition %v: %w", c.Partition, err)
	}
	if first >= c.End {
		c.ceiling = ceiling
	}
	return nil
}

// fetch reads the next part of the cursor's range, from an offset in it.
func (c *cursor) fetch(ctx context.Context, offset int64) (fetcher.Response, error) {
	f, err := c.reader.Read(ctx, offset, c.End)
	if err != nil {
		return f, fmt.Errorf("fetching from partition %v: %w", c.Partition, err)
	}
	return f, nil
}

func (s *Scan) report(offsets int64) {
	s.done += offsets
	if s.Progress != nil {
		s.Progress(s.done, s.total)
	}
}

// More reports whether any records remain to be read or returned.
func (s *Scan) More() bool {
	s.init()
	return slices.ContainsFunc(s.cursors, func(c *cursor) bool { return len(c.found) > 0 || !c.exhausted() })
}

// Positions returns, for each span, the Start from which another scan continues this one, or the Stop if it is backward.
func (s *Scan) Positions() (offsets []int64) {
	s.init()
	for _, c := range s.cursors {
		offsets = append(offsets, s.position(c))
	}
	return offsets
}

// Passed returns the number of records between the scan's start and its Positions. Unlike Scanned,
// it leaves out those that were read ahead, which a scan that continues this one reads again.
func (s *Scan) Passed() (n int64) {
	for _, c := range s.cursors {
		if len(c.found) > 0 {
			n += c.found[0].rank
		} else {
			n += c.passed
		}
	}
	return n
}

func (s *Scan) position(c *cursor) int64 {
	switch {
	case len(c.found) > 0 && s.Backward:
		return c.found[0].Offset + 1
	case len(c.found) > 0:
		return c.found[0].Offset
	case s.Backward:
		return c.End
	}
	return c.Start
}

// Notes explains what may be missing from the result so far: the Gaps, and the Matcher's notes.
func (s *Scan) Notes(ctx context.Context) []string {
	return append(s.Gaps(ctx), s.Matcher.Notes()...)
}

// Gaps describes the offsets that the scan reached but could not read, because an open transaction hides them or
// retention deleted them.
func (s *Scan) Gaps(ctx context.Context) (notes []string) {
	s.init()
	var reached []Span
	for i, c := range s.cursors {
		if s.Backward || c.exhausted() {
			reached = append(reached, s.Spans[i])
		}
		if c.deleted {
			notes = append(notes, fmt.Sprintf("the oldest records of %v were deleted before they could be read", c.Partition))
		}
	}
	return append(BlockedNotes(ctx, s.Transport, reached), notes...)
}
