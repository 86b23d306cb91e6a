package group

import (
	"encoding/binary"
	"slices"
)

// subscription is a decoded ConsumerProtocolSubscription, the metadata in a classic consumer's join.
type subscription struct {
	topics []string
	owned  []Partition
	rack   string
}

// wireReader decodes Kafka protocol primitives, and remembers whether the input was malformed.
type wireReader struct {
	b   []byte
	bad bool
}

func (r *wireReader) next(n int) []byte {
	if r.bad || n < 0 || n > len(r.b) {
		r.bad = true
		return make([]byte, min(max(n, 0), 4))
	}
	out := r.b[:n]
	r.b = r.b[n:]
	return out
}

func (r *wireReader) int16() int16 { return int16(binary.BigEndian.Uint16(r.next(2))) }
func (r *wireReader) int32() int32 { return int32(binary.BigEndian.Uint32(r.next(4))) }

func (r *wireReader) text() string {
	n := int(r.int16())
	if n < 0 || r.bad {
		return "" // a negative length encodes a null string
	}
	return string(r.next(n))
}

// arrayLen reads an array length, and checks that the remaining input can hold that many elements of minSize bytes
// each.
func (r *wireReader) arrayLen(minSize int) int {
	n := int(r.int32())
	if n < 0 {
		return 0 // a negative length encodes a null array
	}
	if n > len(r.b)/minSize {
		r.bad = true
		return 0
	}
	return n
}

func parseSubscription(data []byte) (s subscription, ok bool) {
	r := wireReader{b: data}
	version := r.int16()
	for range r.arrayLen(2) {
		s.topics = append(s.topics, r.text())
	}
	r.next(r.arrayLen(1)) // skip the user data field
	if version >= 1 && len(r.b) > 0 {
		for range r.arrayLen(6) {
			name := r.text()
			for range r.arrayLen(4) {
				s.owned = append(s.owned, Partition{Topic: name, ID: int(r.int32())})
			}
		}
	}
	if version >= 2 && len(r.b) > 0 {
		r.int32() // skip the generation field
	}
	if version >= 3 && len(r.b) > 0 {
		s.rack = r.text()
	}
	s.owned = sorted(s.owned)
	return s, !r.bad && version >= 0
}

// sameTopics reports whether two encoded subscriptions name the same topics. It ignores other fields, such as owned
// partitions, which change with every rebalance. If either subscription cannot be decoded, it assumes that the topics
// are the same.
func sameTopics(a, b []byte) bool {
	x, known := parseSubscription(a)
	y, ok := parseSubscription(b)
	return !known || !ok || slices.Equal(slices.Sorted(slices.Values(x.topics)), slices.Sorted(slices.Values(y.topics)))
}

// formatAssignment encodes partitions as a Kafka ConsumerProtocolAssignment.
func formatAssignment(ps []Partition) []byte {
	be := binary.BigEndian
	ps = sorted(ps)
	topics := map[string][]Partition{}
	var names []string
	for _, p := range ps {
		if topics[p.Topic] == nil {
			names = append(names, p.Topic)
		}
		topics[p.Topic] = append(topics[p.Topic], p)
	}
	out := be.AppendUint32([]byte{0, 0}, uint32(len(names)))
	for _, name := range slices.Sorted(slices.Values(names)) {
		out = append(be.AppendUint16(out, uint16(len(name))), name...)
		out = be.AppendUint32(out, uint32(len(topics[name])))
		for _, p := range topics[name] {
			out = be.AppendUint32(out, uint32(p.ID))
		}
	}
	return be.AppendUint32(out, 0xffffffff) // a length of -1 encodes the user data field as null
}
