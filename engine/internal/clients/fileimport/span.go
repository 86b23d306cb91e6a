package fileimport

import "time"

// Span is the range of an input's timestamps. Printing it reveals most misread dates at a glance.
type Span struct{ Earliest, Latest time.Time }

// Add extends the span to t, unless t is zero.
func (s *Span) Add(t time.Time) {
	if t.IsZero() {
		return
	}
	if s.Earliest.IsZero() || t.Before(s.Earliest) {
		s.Earliest = t
	}
	if t.After(s.Latest) {
		s.Latest = t
	}
}

// Clause returns the end of a summary that states the span, or "" if the span is empty.
func (s Span) Clause() string {
	if s.Earliest.IsZero() {
		return ""
	}
	return ", dated " + formatUTC(s.Earliest) + " to " + formatUTC(s.Latest)
}
