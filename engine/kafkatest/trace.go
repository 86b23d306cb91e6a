package kafkatest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// A trace follows a service through the points of one run, and decides when the run's fault is due. It is safe for
// concurrent use.
type trace struct {
	planned injection

	mu        sync.Mutex
	series    []series // in the order of their first points
	faults    map[series][]Fault
	counts    map[series]int
	committed map[commitKey]int64 // the highest offset that was sent
	calls     map[string]bool     // the lines of all calls so far
	lines     []traceLine
	faultLine int // an index of lines, or -1 before the fault
	steps     int
	advances  int // steps that were not a retry
}

type commitKey struct{ request, group, partition string }

type traceLine struct {
	text  string
	count int
}

// A step is one request, call or handover.
type step struct {
	series
	faults []Fault
	text   string
	// covers returns the last point that the step covers, given the last one so far. If it is nil, the step covers one more.
	// The trace is locked meanwhile.
	covers func(last int) int
}

func newTrace(planned injection) *trace {
	return &trace{planned: planned, faults: map[series][]Fault{}, counts: map[series]int{}, committed: map[commitKey]int64{},
		calls: map[string]bool{}, faultLine: -1}
}

// pass records a step, and returns the run's fault if the step is the first to cover its point.
func (t *trace) pass(s step) Fault {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.faults[s.series] == nil {
		t.series, t.faults[s.series] = append(t.series, s.series), s.faults
	}
	last := t.counts[s.series]
	n := last + 1
	if s.covers != nil {
		n = s.covers(last)
	}
	t.counts[s.series] = n
	t.steps++
	if n > last && !t.calls[s.text] {
		t.advances++
	}
	if s.kind == callSeries {
		t.calls[s.text] = true
	}
	if t.faultLine >= 0 || s.series != t.planned.series || n < t.planned.n {
		t.addLine(s.text)
		return ""
	}
	t.faultLine = len(t.lines)
	t.addLine(s.text + "  <-- " + string(t.planned.fault))
	return t.planned.fault
}

// notef adds a line that is not a step.
func (t *trace) notef(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.addLine(fmt.Sprintf(format, args...))
}

func (t *trace) addLine(text string) {
	if last := len(t.lines) - 1; last >= 0 && t.lines[last].text == text {
		t.lines[last].count++
		return
	}
	t.lines = append(t.lines, traceLine{text, 1})
}

func (t *trace) injected() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.faultLine >= 0
}

func (t *trace) progress() (steps, advances int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.steps, t.advances
}

// injections returns each fault at each point that was passed, or nil if the service changed nothing.
func (t *trace) injections() (all []injection) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.ContainsFunc(t.series, func(s series) bool { return s.kind != handoverSeries }) {
		return nil
	}
	for _, s := range t.series {
		for n := 1; n <= t.counts[s]; n++ {
			for _, f := range t.faults[s] {
				if f != Outage || n == 1 {
					all = append(all, injection{point{s, n}, f})
				}
			}
		}
	}
	return all
}

// report names the fault, and lists the lines around it and those at the end.
func (t *trace) report() string {
	const before, after, atEnd = 4, 9, 5
	t.mu.Lock()
	defer t.mu.Unlock()
	var b strings.Builder
	switch {
	case t.planned.fault == "":
		b.WriteString("fault: none\n")
	case t.faultLine < 0:
		fmt.Fprintf(&b, "fault: none, since the service did not reach %s\n", t.planned.name())
	default:
		fmt.Fprintf(&b, "fault: %s: %s\n", t.planned.name(), faultDescriptions[t.planned.fault])
	}
	isShown := func(i int) bool {
		return (i >= t.faultLine-before && i <= t.faultLine+after) || i >= len(t.lines)-atEnd
	}
	for i, line := range t.lines {
		switch {
		case isShown(i) && line.count > 1:
			fmt.Fprintf(&b, "  %s (%d times)\n", line.text, line.count)
		case isShown(i):
			fmt.Fprintf(&b, "  %s\n", line.text)
		case i == 0 || isShown(i-1):
			b.WriteString("  ...\n")
		}
	}
	return b.String()
}
