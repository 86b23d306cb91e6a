// Package check (public API) verifies the reads and writes that clients performed on a partition. Every
// acknowledged record must be stored exactly once at its returned offset, and reads and writes must be linearizable.
// The simulator and the "logbook check" command both use it.
//
// Written values must be unique within a partition, and all times must be measured from the same instant.
package check

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// History records the operations that clients performed on one partition. It is not safe for concurrent use.
type History struct {
	// Patience is the timeout of the linearizability check. A timeout counts as a violation.
	Patience time.Duration

	name   string
	report func(violation string)

	called       map[string]call  // writer and start time of each write, keyed by record value
	acknowledged map[int64]string // values of acknowledged writes, keyed by offset
	served       map[int64]string // values returned to any reader, keyed by offset
	offsets      map[string]int64 // offset at which each value was read
	operations   []porcupine.Operation
	unknown      []string // values of writes with an unknown outcome
	latest       time.Duration

	maxEnd   int64 // highest end offset returned to a reader
	maxEndAt time.Duration
}

type call struct {
	writer int
	at     time.Duration
}

// NewHistory returns an empty history. Each violation is passed to the report callback in the form "kind: details".
func NewHistory(name string, report func(violation string)) *History {
	return &History{
		Patience: 5 * time.Second, name: name, report: report, called: map[string]call{}, acknowledged: map[int64]string{},
		served: map[int64]string{}, offsets: map[string]int64{},
	}
}

func (h *History) reportf(format string, args ...any) { h.report(fmt.Sprintf(format, args...)) }

// operation is an append, a record read, or an end offset query.
type operation struct {
	kind   kind
	value  string
	offset int64
}

type kind int

const (
	opAppend kind = iota
	opRead
	opEndOffset
)

func (h *History) addOperation(client int, op operation, from, to time.Duration) {
	h.operations = append(h.operations, porcupine.Operation{ClientId: client, Input: op, Call: int64(from), Return: int64(to)})
}

// Called records the start of a produce call: the writer, the value and the time.
func (h *History) Called(writer int, value string, at time.Duration) {
	h.called[value] = call{writer, at}
}

// Acknowledged notes in the history that a write succeeded at the given offset.
func (h *History) Acknowledged(value string, offset int64, at time.Duration) {
	if old, ok := h.acknowledged[offset]; ok {
		h.reportf("offset given twice: %d of %s to %s and to %s, both acknowledged", offset, h.name, old, value)
	}
	h.acknowledged[offset] = value
	h.latest = at
	c := h.called[value]
	h.addOperation(c.writer, operation{opAppend, value, offset}, c.at, at)
}

// Unknown marks the outcome of a write as unknown, as after a timeout. The write may still take effect later.
func (h *History) Unknown(value string) { h.unknown = append(h.unknown, value) }

// Acknowledgements returns the number of acknowledged writes and the time of the last one.
func (h *History) Acknowledgements() (n int, latest time.Duration) {
	return len(h.acknowledged), h.latest
}

// Read adds to the history a fetch that ran from startTime to endTime and returned the given value and offset.
// serverName appears in violation messages.
func (h *History) Read(reader int, serverName string, offset int64, value string, startTime, endTime time.Duration) {
	if _, ok := h.called[value]; !ok {
		h.reportf("never written: %s serves %q at offset %d of %s", serverName, value, offset, h.name)
	}
	if old, ok := h.served[offset]; ok && old != value {
		h.reportf("read differently: offset %d of %s was %s, and is now %s", offset, h.name, old, value)
	}
	if old, ok := h.offsets[value]; ok && old != offset {
		h.reportf("read twice: %s at %d and at %d of %s", value, old, offset, h.name)
	}
	if _, ok := h.served[offset]; !ok {
		h.addOperation(firstReaderID+reader, operation{opRead, value, offset}, startTime, endTime)
	}
	h.served[offset], h.offsets[value] = value, offset
}

// firstReaderID is added to each reader's id so that readers and writers have distinct client ids in the history.
const firstReaderID = 1000

// End adds to the history a query for the partition's end offset, with its result.
func (h *History) End(reader int, end int64, from, to time.Duration) {
	if end < h.maxEnd && from > h.maxEndAt {
		h.reportf("went back: a reader was told that %s ends at %d, and later at %d", h.name, h.maxEnd, end)
	}
	if end > h.maxEnd {
		h.maxEnd, h.maxEndAt = end, to
	}
	h.addOperation(firstReaderID+reader, operation{kind: opEndOffset, offset: end}, from, to)
}

// Final runs all checks against finalLog, which maps each offset to its record value. Call it after the cluster has
// recovered.
func (h *History) Final(finalLog map[int64]string) {
	h.Lost(finalLog)
	h.Linearize(finalLog)
}

// Lost reports the acknowledged writes that are missing from finalLog, which maps each offset to its record value.
func (h *History) Lost(finalLog map[int64]string) {
	for _, offset := range slices.Sorted(maps.Keys(h.acknowledged)) {
		if finalLog[offset] != h.acknowledged[offset] {
			h.reportf("lost: %s was acknowledged at offset %d of %s, which now holds %q", h.acknowledged[offset], offset, h.name, finalLog[offset])
		}
	}
}

// Linearize checks that the history is linearizable with respect to an append-only list.
//
// A write with an unknown outcome is placed at the offset where it was observed, at any time after it started. If it
// was never observed, it is omitted.
func (h *History) Linearize(finalLog map[int64]string) {
	offsets := maps.Clone(h.offsets)
	for offset, value := range finalLog {
		offsets[value] = offset
	}
	for _, value := range h.unknown {
		if offset, ok := offsets[value]; ok {
			c := h.called[value]
			h.addOperation(c.writer, operation{opAppend, value, offset}, c.at, math.MaxInt64)
		}
	}
	at := map[int64]string{} // the value appended at each offset
	for _, o := range h.operations {
		if op := o.Input.(operation); op.kind == opAppend {
			// Overwriting an entry is harmless: two appends at the same offset fail the linearizability check anyway.
			at[op.offset] = op.value
		}
	}
	model := porcupine.Model{ // the log is modeled as an append-only list, and the model's state is its length
		Init: func() any { return int64(0) },
		Step: func(state, input, _ any) (bool, any) {
			n, op := state.(int64), input.(operation)
			switch op.kind {
			case opRead:
				return op.offset < n && at[op.offset] == op.value, n
			case opEndOffset:
				return op.offset == n, n
			}
			return op.offset == n, n + 1
		},
		Equal: func(a, b any) bool { return a == b },
	}
	switch porcupine.CheckOperationsTimeout(model, h.operations, h.Patience) {
	case porcupine.Illegal:
		h.reportf("not linearizable: %d appends and reads of %s fit no order", len(h.operations), h.name)
	case porcupine.Unknown:
		h.reportf("undecided: the linearizability check of %d appends and reads of %s timed out", len(h.operations), h.name)
	}
}
