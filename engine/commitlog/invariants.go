package commitlog

import "fmt"

// assertInvariants panics if the snapshot of the log that readers are about to see violates the invariants of Log. It
// runs only in tests.
func (l *Log) assertInvariants(next *view) {
	if err := next.validate(l.view.Load()); err != nil {
		panic(fmt.Sprintf("commitlog: invariant violated in %s: %v", l.dir, err))
	}
}

// validate checks that a snapshot of the log is consistent. Compared with the previous snapshot, its offsets may
// decrease only after a truncation. prev is nil while the log is being opened.
func (v *view) validate(prev *view) error {
	last := len(v.segments) - 1
	if v.first > v.start || v.start > v.end || v.segments[last].base > v.end {
		return fmt.Errorf("inconsistent log offsets: "+
			"want first batch (%d) <= log start (%d) <= log end (%d), and active segment base (%d) <= log end",
			v.first, v.start, v.end, v.segments[last].base)
	}
	if prev != nil && prev.truncations == v.truncations && (v.start < prev.start || v.end < prev.end) {
		return fmt.Errorf("the log's offset range moved back from [%d, %d) to [%d, %d) without a truncation",
			prev.start, prev.end, v.start, v.end)
	}
	if prev != nil && len(prev.segments) == len(v.segments) && &prev.segments[0] == &v.segments[0] {
		return nil // the segment list is unchanged
	}
	for i, s := range v.segments[:last] {
		if next := v.segments[i+1]; s.end != next.base {
			return fmt.Errorf("the segment with base offset %d ends at offset %d, but the next segment begins at offset %d",
				s.base, s.end, next.base)
		}
	}
	return nil
}
