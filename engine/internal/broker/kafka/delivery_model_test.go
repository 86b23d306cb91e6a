package kafka_test

import (
	"fmt"
	"slices"
)

type position struct {
	partition int32
	offset    int64
}

func (p position) String() string { return fmt.Sprintf("%d/%d", p.partition, p.offset) }

// delivered is a record as a program sees it. A tombstone's value is empty.
type delivered struct {
	position
	key, value string
}

// acknowledged is a record as its producer was told about it.
type acknowledged struct {
	delivered
	plain   bool // the producer is not idempotent
	aborted bool
}

// model says what TestDelivery's reader must get, and what it may get. It never reads the log.
type model struct {
	scenario
	records []*acknowledged // in offset order within each partition
	start   []int64         // by partition, where the reader starts
	deleted []int64         // by partition, the offset of DeleteRecords
}

// required returns the records that the reader must get, whenever compaction has run.
func (m *model) required() (all []position) {
	replaced := map[string]bool{} // a key has one partition
	for _, r := range slices.Backward(m.records) {
		switch {
		case r.offset < max(m.start[r.partition], m.deleted[r.partition]):
		case m.Committed && r.aborted:
		case m.Compact && (r.aborted || replaced[r.key]):
		case m.Compact && m.Purge && r.value == "":
		default:
			all = append(all, r.position)
		}
		if !r.aborted {
			replaced[r.key] = true
		}
	}
	slices.Reverse(all)
	return all
}

func (m *model) missing(got []delivered) []position {
	seen := map[position]bool{}
	for _, d := range got {
		seen[d.position] = true
	}
	return slices.DeleteFunc(m.required(), func(p position) bool { return seen[p] })
}

// check returns an error for the first record that must not have arrived, or not at that point.
func (m *model) check(got []delivered) error {
	required := m.required()
	mayRepeat := m.Group != "none" && m.Event != "none" // a group resumes at its last commit
	seen := map[position]bool{}
	highest := map[int32]int64{}

	for _, d := range got {
		r := m.find(d)
		// A member that resumes can find a record that another replica had compacted away.
		ordered := m.Group != "share" && (!mayRepeat || slices.Contains(required, d.position))
		switch {
		case r == nil:
			return fmt.Errorf("got %v as %q=%q, which no producer wrote there", d.position, d.key, d.value)
		case r.aborted && m.Committed && m.Client != "kafka-go": // it does not filter them
			return fmt.Errorf("got %v, which was aborted", d.position)
		case d.offset < m.start[d.partition]:
			return fmt.Errorf("got %v, before the start at %d", d.position, m.start[d.partition])
		case d.offset < m.deleted[d.partition] && !m.Live:
			return fmt.Errorf("got %v, which was deleted", d.position)
		case seen[d.position] && !mayRepeat:
			return fmt.Errorf("got %v twice", d.position)
		case !seen[d.position] && ordered && d.offset < highest[d.partition]:
			return fmt.Errorf("got %v after offset %d", d.position, highest[d.partition])
		}
		seen[d.position] = true
		highest[d.partition] = max(highest[d.partition], d.offset)
	}
	return nil
}

// find returns the acknowledgement of a record, or nil.
func (m *model) find(d delivered) *acknowledged {
	for _, r := range m.records {
		// A plain producer that retries is told only the offset of its last attempt.
		retried := r.plain && m.brokerFails() && d.offset < r.offset
		if r.delivered == d || (retried && r.key == d.key && r.value == d.value) {
			return r
		}
	}
	return nil
}
