package share

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// Options configures a Partition. Zero values select Kafka's defaults.
type Options struct {
	Lock       time.Duration // acquisition lock duration; default 30 s
	Deliveries int           // maximum delivery attempts per record; default 5
	Window     int64         // maximum in-flight offsets, counted from the start offset; default 2000
}

func (o Options) withDefaults() Options {
	if o.Lock <= 0 {
		o.Lock = 30 * time.Second
	}
	if o.Deliveries <= 0 {
		o.Deliveries = 5
	}
	if o.Window <= 0 {
		o.Window = 2000
	}
	return o
}

// Range is an inclusive range of offsets.
type Range struct{ First, Last int64 }

// Acquired is a range of records that a member has acquired.
type Acquired struct {
	Range
	Deliveries int // delivery count, including this delivery
}

// Outcome is an acknowledgement type.
type Outcome int8

const (
	Gap     Outcome = iota // there is no record at this offset
	Accept                 // processed successfully
	Release                // make available for redelivery
	Reject                 // unprocessable; do not redeliver
	Renew                  // extend the acquisition lock
)

// Ack is a member's acknowledgement of a range of records, with either one outcome for the whole range or one per
// offset.
type Ack struct {
	Range
	Outcomes []Outcome // a single outcome for the whole range, or one for each offset
}

// ErrNotAcquired means that a member acknowledged records for which it holds no lock.
var ErrNotAcquired = fault.New(failure.BadRequest, fault.InvalidRecordState, "share: the member has not acquired these records, or its lock has expired")

// AckError reports an acknowledgement that is malformed.
type AckError struct {
	Range
	Why string
}

func (e *AckError) Error() string {
	return fmt.Sprintf("share: invalid acknowledgement of offsets %d to %d: %s", e.First, e.Last, e.Why)
}

func (*AckError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.InvalidRequest
}

// Partition is the delivery state of one partition for one share group.
//
// It stores contiguous offset ranges, beginning at the share-partition start offset. Adjacent ranges in the same state
// are always merged, and acknowledged or archived ranges at the front are dropped.
type Partition struct {
	opt   Options
	start int64 // share-partition start offset; all earlier records are acknowledged or archived
	spans []span
}

// span is a range of records in the same state.
type span struct {
	Range
	deliveries int
	done       bool
	member     string // lock holder, or empty
	lockExpiry time.Time
}

func (s span) sameState(t span) bool {
	return s.done && t.done || s.deliveries == t.deliveries && s.done == t.done && s.member == t.member && s.lockExpiry.Equal(t.lockExpiry)
}

// New returns the state of a partition that the group has never read. start is the first offset that it will read.
func New(opt Options, start int64) *Partition {
	return &Partition{opt: opt.withDefaults(), start: start}
}

// Configure changes the options. They apply to records that are acquired from now on.
func (p *Partition) Configure(opt Options) { p.opt = opt.withDefaults() }

// Start returns the share-partition start offset: the first offset that is not yet acknowledged or archived.
func (p *Partition) Start() int64 { return p.start }

// end returns the first offset that no member has ever acquired.
func (p *Partition) end() int64 {
	if n := len(p.spans); n > 0 {
		return p.spans[n-1].Last + 1
	}
	return p.start
}

// Next returns the first offset that can be acquired, or false if the in-flight window is full.
func (p *Partition) Next() (int64, bool) {
	for _, s := range p.spans {
		if !s.done && s.member == "" {
			return s.First, true
		}
	}
	return p.end(), p.end()-p.start < p.opt.Window
}

// Acquire locks up to limit available records for a member. If wholeBatches is true, it may exceed the limit to finish
// a batch. A record's last attempt is delivered alone, so that it is not archived because of another record.
//
// batches lists the offset range of each batch in the log, in order, starting at fromOffset. Offsets between batches
// have no records, so Acquire archives them.
func (p *Partition) Acquire(now time.Time, member string, fromOffset int64, batches []Range, limit int64, wholeBatches bool) (out []Acquired) {
	next := max(fromOffset, p.start)
	for _, b := range batches {
		if b.Last < next {
			continue
		}
		if limit <= 0 {
			break
		}
		if b.First > next {
			p.forEachSpan(Range{next, b.First - 1}, func(s *span) {
				if s.member == "" {
					s.done = true
				}
			})
		}
		b.First = max(b.First, next)
		last := min(b.Last, max(p.end(), p.start+p.opt.Window)-1)
		if !wholeBatches {
			last = min(last, p.nthAvailable(b.First, limit))
		}
		if at, ok := p.firstOnLastAttempt(Range{b.First, last}); ok {
			last = at
			limit = 0
			if len(out) > 0 || p.nthAvailable(b.First, 1) < at {
				last-- // the record waits for a fetch of its own
			}
		}
		if last < b.First {
			break
		}
		p.forEachSpan(Range{b.First, last}, func(s *span) {
			if s.done || s.member != "" {
				return
			}
			s.member, s.lockExpiry = member, now.Add(p.opt.Lock)
			s.deliveries++
			limit -= s.Last - s.First + 1
			if n := len(out); n > 0 && out[n-1].Last == s.First-1 && out[n-1].Deliveries == s.deliveries {
				out[n-1].Last = s.Last
			} else {
				out = append(out, Acquired{s.Range, s.deliveries})
			}
		})
		next = last + 1
		if last < b.Last {
			break // the record limit or the in-flight limit was reached within this batch
		}
	}
	p.mergeSpans()
	return out
}

// firstOnLastAttempt returns the first available offset in r that has one delivery left. It finds
// none under a limit of two, where that would be every redelivery.
func (p *Partition) firstOnLastAttempt(r Range) (int64, bool) {
	if p.opt.Deliveries <= 2 {
		return 0, false
	}
	for _, s := range p.spans {
		if s.done || s.member != "" || s.deliveries < p.opt.Deliveries-1 {
			continue
		}
		if at := max(s.First, r.First); at <= min(s.Last, r.Last) {
			return at, true
		}
	}
	return 0, false
}

// Skip archives a range of offsets that no member has acquired yet, because the log has no records there.
func (p *Partition) Skip(r Range) {
	p.forEachSpan(r, func(s *span) { s.done = s.done || s.member == "" })
	p.mergeSpans()
}

// nthAvailable returns the offset of the nth available record, counting from fromOffset.
func (p *Partition) nthAvailable(fromOffset, n int64) int64 {
	for _, s := range p.spans {
		if s.Last < fromOffset || s.done || s.member != "" {
			continue
		}
		first := max(s.First, fromOffset)
		if have := s.Last - first + 1; have < n {
			n -= have
			continue
		}
		return first + n - 1
	}
	return max(fromOffset, p.end()) + n - 1
}

// forEachSpan calls f for each span (run of records in the same state) within r. It first splits the spans at the
// boundaries of r, and adds a span for any offsets that are not tracked yet.
func (p *Partition) forEachSpan(r Range, f func(*span)) {
	if r.Last < p.start {
		return
	}
	r.First = max(r.First, p.start)
	if end := p.end(); r.Last >= end {
		p.spans = append(p.spans, span{Range: Range{end, r.Last}})
	}
	first, last := p.splitAt(r.First), p.splitAt(r.Last+1)
	for i := first; i < last; i++ {
		f(&p.spans[i])
	}
}

// splitAt splits the span that contains an offset, and returns the index of the span that starts there.
func (p *Partition) splitAt(at int64) int {
	i, found := slices.BinarySearchFunc(p.spans, at, func(s span, at int64) int {
		switch {
		case s.Last < at:
			return -1
		case s.First > at:
			return 1
		}
		return 0
	})
	if !found || p.spans[i].First == at {
		return i
	}
	left := p.spans[i]
	left.Last = at - 1
	p.spans[i].First = at
	p.spans = slices.Insert(p.spans, i, left)
	return i + 1
}

// mergeSpans merges adjacent offset ranges that are in the same state, and advances the start offset past acknowledged
// and archived records.
func (p *Partition) mergeSpans() {
	out := p.spans[:0]
	for _, s := range p.spans {
		switch n := len(out); {
		case n == 0 && s.done:
			p.start = s.Last + 1
		case n > 0 && out[n-1].sameState(s):
			out[n-1].Last = s.Last
		default:
			out = append(out, s)
		}
	}
	clear(p.spans[len(out):])
	p.spans = out
}

// Acknowledge applies a member's acknowledgements. If the member has not acquired some of the records, it still
// applies the rest and returns ErrNotAcquired.
//
// Errors: ErrNotAcquired, *AckError (nothing was changed).
func (p *Partition) Acknowledge(now time.Time, member string, acks []Ack) error {
	next := int64(0)
	for _, a := range acks {
		switch {
		case a.First < next || a.Last < a.First:
			return &AckError{a.Range, "ranges must be ascending and must not overlap"}
		case len(a.Outcomes) != 1 && int64(len(a.Outcomes)) != a.Last-a.First+1:
			return &AckError{a.Range, fmt.Sprintf("got %d outcomes; want one, or one per offset", len(a.Outcomes))}
		case slices.ContainsFunc(a.Outcomes, func(o Outcome) bool { return o < Gap || o > Renew }):
			return &AckError{a.Range, "unknown acknowledgement type"}
		}
		next = a.Last + 1
	}
	var missing error
	for _, a := range acks {
		if a.Last >= p.end() {
			missing = ErrNotAcquired
		}
		end := min(a.Last, p.end()-1)
		for first := a.First; first <= end; {
			o, last := a.Outcomes[0], end
			if len(a.Outcomes) > 1 { // each offset has its own outcome, so process consecutive equal outcomes together
				o = a.Outcomes[first-a.First]
				for last = first; last < end && a.Outcomes[last+1-a.First] == o; last++ {
				}
			}
			p.forEachSpan(Range{first, last}, func(s *span) {
				if s.member != member {
					missing = ErrNotAcquired
					return
				}
				p.applyOutcome(now, s, o)
			})
			first = last + 1
		}
	}
	p.mergeSpans()
	return missing
}

func (p *Partition) applyOutcome(now time.Time, s *span, o Outcome) {
	if o == Renew {
		s.lockExpiry = now.Add(p.opt.Lock)
		return
	}
	s.member, s.lockExpiry = "", time.Time{}
	s.done = o != Release || s.deliveries >= p.opt.Deliveries
}

// Leave releases all records that a departing member has acquired, and reports whether there were any. Unlike in
// Apache Kafka, these deliveries do not count toward the limit, because the records may never have been processed.
func (p *Partition) Leave(member string) bool {
	return p.releaseMatching(false, func(s *span) bool { return s.member == member })
}

// Tick releases records whose lock has expired, and reports whether there were any.
func (p *Partition) Tick(now time.Time) bool {
	return p.releaseMatching(true, func(s *span) bool { return !now.Before(s.lockExpiry) })
}

func (p *Partition) releaseMatching(delivered bool, due func(*span) bool) (changed bool) {
	for i := range p.spans {
		if s := &p.spans[i]; s.member != "" && due(s) {
			if delivered {
				p.applyOutcome(time.Time{}, s, Release)
			} else {
				s.member, s.lockExpiry = "", time.Time{}
				s.deliveries--
			}
			changed = true
		}
	}
	p.mergeSpans()
	return changed
}

// Advance discards the delivery state below a new log start offset, because those records were deleted.
func (p *Partition) Advance(start int64) {
	if start <= p.start {
		return
	}
	if start >= p.end() {
		p.start, p.spans = start, nil
		return
	}
	p.spans = slices.Delete(p.spans, 0, p.splitAt(start))
	p.start = start
	p.mergeSpans()
}

// Due returns the earliest lock expiry, or the zero time if no record is acquired.
func (p *Partition) Due() (due time.Time) {
	for _, s := range p.spans {
		if s.member != "" && (due.IsZero() || s.lockExpiry.Before(due)) {
			due = s.lockExpiry
		}
	}
	return due
}

// Done returns the number of offsets above the start offset that are already acknowledged or archived.
func (p *Partition) Done() (n int64) {
	for _, s := range p.spans {
		if s.done {
			n += s.Last - s.First + 1
		}
	}
	return n
}
