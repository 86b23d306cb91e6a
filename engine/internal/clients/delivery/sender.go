// Package delivery sends the records of an input to a topic, and says which lines were not stored.
package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// Sender passes the records of one input to a producer.
type Sender struct {
	Producer  *stream.Producer
	Partition int // negative to let the producer choose

	Sent, Failed int64 // numbers of records
	LastLine     int64 // of the last record sent

	pending   []inFlightRecord
	err       error // the first delivery failure
	lost      []lineRange
	uncertain bool // a record that failed may have been stored all the same
}

// inFlightRecord is an unacknowledged record and its input line.
type inFlightRecord struct {
	*stream.Pending
	line int64
}

// lineRange is a range of input lines, first to last, whose records could not be stored. next is the index of the
// record sent right after them; if that record fails too, the range is extended.
type lineRange struct{ first, last, next int64 }

// maxInFlight is how many records may be unacknowledged before sending blocks.
const maxInFlight = 100_000

// Send queues the record that starts on a line of the input.
func (s *Sender) Send(ctx context.Context, r record.Record, line int64) error {
	if len(s.pending) >= maxInFlight {
		s.awaitAcks(len(s.pending) / 2)
	} else if s.Producer.Stats().Failed > 0 {
		s.awaitAcks(len(s.pending))
	}
	if s.err != nil {
		return errStopped
	}
	var p *stream.Pending
	var err error
	if s.Partition >= 0 {
		p, err = s.Producer.SendTo(ctx, s.Partition, r)
	} else {
		p, err = s.Producer.SendAsync(ctx, r)
	}
	if err != nil {
		return fmt.Errorf("cannot send line %d: %w", line, err)
	}
	s.Sent, s.LastLine = s.Sent+1, line
	s.pending = append(s.pending, inFlightRecord{p, line})
	return nil
}

// errStopped tells the input loop to stop, because an earlier record could not be delivered.
var errStopped = errors.New("stopped sending because an earlier record could not be delivered")

// awaitAcks waits for the oldest n in-flight records and records their failures.
func (s *Sender) awaitAcks(n int) {
	for at, p := range s.pending[:n] {
		_, err := p.Wait(context.Background())
		if err == nil {
			continue
		}
		s.Failed++
		s.uncertain = s.uncertain || !isRejection(err)
		if s.err == nil {
			s.err = fmt.Errorf("cannot deliver line %d: %w", p.line, err)
		}
		order := s.Sent - int64(len(s.pending)) + int64(at)
		if last := len(s.lost) - 1; last >= 0 && s.lost[last].next == order {
			s.lost[last].last, s.lost[last].next = p.line, order+1
		} else {
			s.lost = append(s.lost, lineRange{p.line, p.line, order + 1})
		}
	}
	s.pending = s.pending[n:]
}

// isRejection reports whether err means that the records were refused. After any other error, the
// last attempt or an earlier one may have stored them.
func isRejection(err error) bool {
	codes := []failure.Code{
		failure.BadRequest, failure.TooLarge, failure.Unauthorized,
		failure.UnknownTopic, failure.UnknownPartition,
	}
	return slices.ContainsFunc(codes, func(code failure.Code) bool { return errors.Is(err, code) })
}

// lastAttemptError is the error of a retried write. It drops the broker's claim that nothing was
// stored, which holds only for the last attempt.
type lastAttemptError struct{ error }

func (e lastAttemptError) Error() string {
	return strings.ReplaceAll(e.error.Error(), "; nothing was stored", "")
}

func (e lastAttemptError) Unwrap() error { return e.error }

// Finish waits for all in-flight records. readErr is the error that stopped the input, if any. The returned error lists
// the lines that failed.
func (s *Sender) Finish(readErr error) error {
	_ = s.Producer.Flush(context.Background()) // awaitAcks collects the per-record errors
	s.awaitAcks(len(s.pending))
	switch {
	case s.err == nil && readErr == nil:
		return nil
	case s.err == nil && s.Sent == 0:
		return readErr
	case s.err == nil:
		return fmt.Errorf("%w; only the preceding lines were stored", readErr)
	}
	var lines []string
	const limit = 10
	for _, l := range s.lost[:min(limit, len(s.lost))] {
		if l.first == l.last {
			lines = append(lines, fmt.Sprint(l.first))
		} else {
			lines = append(lines, fmt.Sprintf("%d to %d", l.first, l.last))
		}
	}
	if len(s.lost) > limit {
		lines = append(lines, fmt.Sprintf("and more up to %d", s.lost[len(s.lost)-1].last))
	}
	if readErr != nil {
		lines = append(lines, fmt.Sprintf("and those after %d", s.LastLine))
	}
	others := "; the other lines were stored"
	if s.Failed == s.Sent {
		others = ""
	}
	list := strings.Join(lines, ", ") + others

	const compare = "compare the topic with the input, and send only what is missing"
	switch {
	case s.uncertain:
		return fmt.Errorf("%w; not acknowledged: line %s; an unacknowledged line may be stored too, "+
			"so wait until all replicas are in sync, %s", lastAttemptError{s.err}, list, compare)
	case len(s.lost) > limit:
		return fmt.Errorf("%w; not stored: line %s; %s", s.err, list, compare)
	}
	return fmt.Errorf("%w; not stored: line %s", s.err, list)
}
