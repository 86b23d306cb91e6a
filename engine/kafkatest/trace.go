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
	written   map[string]bool     // the partitions of all Produce requests
	last      point               // of the latest step
	jobEnds   []point             // the last point of each job
	lines     []traceLine
	faultLine int // an index of lines, or -1 before the fault
	steps     int
	advances  int // steps that were not a retry

	// plannedBatch holds the record of a planned Produce point. It is set once, by that step.
	plannedBatch producedBatch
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
		calls: map[string]bool{}, written: map[string]bool{}, faultLine: -1}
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
	t.last = point{s.series, n}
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

// endJob notes that the latest step was the last of a job.
func (t *trace) endJob() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.jobEnds = append(t.jobEnds, t.last)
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

	var variants []injection // they come last, so that the simplest failure is found first
	for _, s := range t.series {
		for n := 1; n <= t.counts[s]; n++ {
			for _, f := range t.faults[s] {
				switch i := (injection{point{s, n}, f, t.planned.severalPolls}); {
				case !t.needsRun(i):
				case f == f.base():
					all = append(all, i)
				default:
					variants = append(variants, i)
				}
			}
		}
	}
	return append(all, variants...)
}

// needsRun reports whether an injection adds to the others. The slow faults are not repeated with
// several polls, where CrashBefore lets a later poll overtake a call. t.mu must be held.
func (t *trace) needsRun(i injection) bool {
	switch i.fault {
	case Outage:
		return i.n == 1 && !i.severalPolls
	case timeout:
		return !i.severalPolls
	case sigtermAfter: // Run.Job would repeat a job that has finished
		return !slices.Contains(t.jobEnds, i.point)
	case partitionError, latePartitionError:
		return len(t.written) > 1
	}
	return true
}

// headline names the fault, and says what it did. t.mu must be held.
func (t *trace) headline(crashed bool) string {
	name, fault := t.planned.name(), t.planned.fault
	if t.planned.severalPolls {
		name = severalPollsName + "/" + name
	}

	switch {
	case fault == "" && t.planned.severalPolls:
		return "none, but the input arrived in several polls"
	case fault == "":
		return "none"
	case t.faultLine < 0:
		return "none, since the service did not reach " + name
	case (fault == CrashBefore || fault == CrashAfter) && !crashed:
		return name + ": the process ended by itself while the request was in flight"
	}
	return name + ": " + faultDescriptions[fault]
}

// report names the fault, and lists the lines around it and those at the end.
func (t *trace) report(crashed bool) string {
	const before, after, atEnd = 4, 9, 5
	t.mu.Lock()
	defer t.mu.Unlock()
	var b strings.Builder
	fmt.Fprintf(&b, "fault: %s\n", t.headline(crashed))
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
