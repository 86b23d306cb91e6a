package share

import "slices"

// Truncate forgets the offsets from end on, because the log is about to reuse them. It reports
// whether the state had any.
func (p *Partition) Truncate(end int64) bool {
	if p.end() <= end {
		return false
	}

	p.start = min(p.start, end)
	p.spans = slices.DeleteFunc(p.spans, func(s span) bool { return s.First >= end })
	if n := len(p.spans); n > 0 {
		p.spans[n-1].Last = end - 1
	}
	return true
}
