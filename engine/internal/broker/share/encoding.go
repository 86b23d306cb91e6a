package share

import (
	"encoding/json"
	"fmt"
)

// MarshalText encodes the delivery state above the start offset, for the partition's next leader. Each offset range is
// stored as [first, last, delivery count], with a count of -1 if it is acknowledged or archived. Locks are not stored,
// so acquired records are delivered again after a failover.
func (p *Partition) MarshalText() ([]byte, error) {
	out := [][3]int64{}
	for _, s := range p.spans {
		n := int64(s.deliveries)
		if s.done {
			n = -1
		}
		if k := len(out); k > 0 && out[k-1][2] == n {
			out[k-1][1] = s.Last
		} else {
			out = append(out, [3]int64{s.First, s.Last, n})
		}
	}
	return json.Marshal(out)
}

// Restore rebuilds a share partition from the output of MarshalText. Empty input means that no record has been
// delivered.
func Restore(opt Options, start int64, text []byte) (*Partition, error) {
	p := New(opt, start)
	if len(text) == 0 {
		return p, nil
	}
	var spans [][3]int64
	if err := json.Unmarshal(text, &spans); err != nil {
		return nil, fmt.Errorf("share: decoding delivery state: %w", err)
	}
	for _, s := range spans {
		if s[0] != p.end() || s[1] < s[0] || s[2] < -1 {
			return nil, fmt.Errorf("share: invalid offset range %d to %d in the stored delivery state; expected one that starts at %d", s[0], s[1], p.end())
		}
		p.spans = append(p.spans, span{Range: Range{s[0], s[1]}, deliveries: int(max(s[2], 0)), done: s[2] < 0})
	}
	p.mergeSpans()
	return p, nil
}
