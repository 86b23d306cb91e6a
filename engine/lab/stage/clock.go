package stage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"logbook/engine/controller"
)

const (
	// runLimit is the most virtual time that one call may simulate. Longer runs would be slow, since every heartbeat is
	// simulated.
	runLimit = 24 * time.Hour
	// maxStepsPerInstant is how many events may run without the clock advancing before the simulation reports a livelock.
	maxStepsPerInstant = 1_000_000
)

// waitLimit is the most virtual time that the simulation waits for a condition before it panics.
func (s *Stage) waitLimit() time.Duration { return max(time.Minute, 10*s.opt.SessionTimeout) }

// Now returns the virtual time that has passed since the cluster was created.
func (s *Stage) Now() time.Duration { return s.now.Sub(s.began) }

// schedule calls fn after a delay, unless the broker has stopped or restarted by then.
func (s *Stage) schedule(b *broker, after time.Duration, fn func()) {
	incarnation := b.incarnation
	s.after(after, func() {
		if b.incarnation == incarnation && (b.up || after == 0) {
			fn()
		}
	})
}

// after calls fn after a delay, and after the events that are already due at that time.
func (s *Stage) after(delay time.Duration, fn func()) { s.events.add(s.Now(), delay, fn) }

// afterFunc returns a replacement for time.AfterFunc that uses the virtual clock. The broker's flush.ms timer uses it.
func (s *Stage) afterFunc(b *broker) func(time.Duration, func()) interface{ Stop() bool } {
	return func(d time.Duration, f func()) interface{ Stop() bool } {
		t := &timer{pending: true}
		s.schedule(b, d, func() {
			if t.Stop() {
				f()
			}
		})
		return t
	}
}

type timer struct{ pending bool }

func (t *timer) Stop() (wasPending bool) {
	wasPending, t.pending = t.pending, false
	return wasPending
}

// nextDue returns the time of the earliest queued event or broker timer, or the zero time if there is none. The second
// result is false for a timer.
func (s *Stage) nextDue() (due time.Time, isEvent bool) {
	var eventDue time.Time
	e := s.events.first()
	if e != nil {
		eventDue = s.began.Add(e.at)
	}
	if e != nil && !eventDue.After(s.noTimerBefore) {
		return eventDue, true
	}

	for _, b := range s.brokers {
		if b.up {
			due = controller.Earlier(due, b.service.Next())
		}
	}
	s.noTimerBefore = due
	if e != nil && (due.IsZero() || !eventDue.After(due)) {
		return eventDue, true
	}
	return due, false
}

// step delivers the next event or fires the next timers. If nothing is scheduled, it moves the clock to deadline.
func (s *Stage) step(deadline time.Time) {
	due, isEvent := s.nextDue()
	if due.IsZero() {
		due = deadline
	}
	s.stepTo(due, isEvent)
}

// stepTo takes the step that nextDue has found.
func (s *Stage) stepTo(due time.Time, isEvent bool) {
	s.advanceClock(due)
	if isEvent {
		s.events.take().do()
	} else {
		s.fireTimers()
	}

	s.noteCommittedEnds()
	if s.areLoadsPaused {
		s.collectReports()
	}
}

func (s *Stage) fireTimers() {
	for _, b := range s.brokers {
		if b.up && !b.service.Next().IsZero() && !b.service.Next().After(s.now) {
			b.service.Tick()
		}
	}
}

func (s *Stage) advanceClock(to time.Time) {
	if to.After(s.now) {
		s.now, s.stalled = to, 0
		return
	}
	s.stalled++
	if s.stalled > maxStepsPerInstant {
		panic(fmt.Sprintf("stage: the clock is stuck at %v: a broker has a timer that is always due; check Options.Design", s.Now()))
	}
}

func checkRunLimit(d time.Duration) {
	if d > runLimit {
		panic(fmt.Sprintf("stage: cannot run for %v, since every heartbeat is simulated; the limit is %v", d, runLimit))
	}
}

// Advance runs the cluster for exactly d of virtual time (at most 24 hours). Events due at the final instant also run,
// so Advance(a) followed by Advance(b) equals Advance(a+b).
func (s *Stage) Advance(d time.Duration) {
	checkRunLimit(d)
	s.resumeLoads()
	s.advance(d)
}

func (s *Stage) advance(d time.Duration) {
	end := s.now.Add(max(d, 0))
	for due, isEvent := s.nextDue(); !due.IsZero() && !due.After(end); due, isEvent = s.nextDue() {
		s.stepTo(due, isEvent)
	}
	s.now, s.stalled = end, 0
}

// Run runs the cluster for d, at most 24 hours. It stops at the first event at or after that time, so it may
// overshoot; use Advance to stop at an exact time.
func (s *Stage) Run(d time.Duration) {
	checkRunLimit(d)
	s.resumeLoads()
	for end := s.now.Add(d); s.now.Before(end); {
		s.step(end)
	}
}

// Until runs the cluster until the given condition is true. After a minute of virtual time, or ten session timeouts
// if that is longer, it panics with the cluster's state.
func (s *Stage) Until(done func() bool) {
	s.awaited = nil
	s.await("the condition passed to Until", done)
	awaited := s.awaited
	s.awaited = nil
	for _, p := range awaited {
		s.checkPartition(p)
	}
}

// poll evaluates the condition of a wait.
func (s *Stage) poll(done func() bool) bool {
	defer func(outer bool) { s.polling = outer }(s.polling)
	s.polling = true
	return done()
}

// await runs the cluster until the given condition is true. On a timeout it panics with a message that says what it
// was waiting for and describes the given partitions.
func (s *Stage) await(goal string, done func() bool, partitions ...Partition) {
	if s.areLoadsPaused && s.poll(done) {
		return
	}
	s.resumeLoads()
	s.stepUntil(goal, done, partitions...)
}

// stepUntil is await for a query, which leaves paused loads as they are.
func (s *Stage) stepUntil(goal string, done func() bool, partitions ...Partition) {
	for end := s.now.Add(s.waitLimit()); !s.poll(done); s.step(end) {
		if !s.now.Before(end) {
			panic(s.timeoutMessage(goal, partitions...))
		}
	}
}

// stepUntilOrFor runs the cluster until a condition is true, but not for longer than limit.
func (s *Stage) stepUntilOrFor(limit time.Duration, done func() bool) {
	for end := s.now.Add(limit); !done() && s.now.Before(end); {
		s.step(end)
	}
}

// timeoutMessage builds the panic message for a wait that timed out. It lists the injected faults that may be the
// cause.
func (s *Stage) timeoutMessage(goal string, partitions ...Partition) string {
	var causes []string
	for _, p := range slices.Concat(partitions, s.awaited) {
		causes = append(causes, s.describePartition(p))
	}
	causes = append(causes, s.describeCluster()...)
	return fmt.Sprintf("stage: timed out after %v of virtual time waiting for %s:\n- %s", s.waitLimit(), goal, strings.Join(causes, "\n- "))
}

// describeCluster lists the reasons why the cluster may be unable to make progress.
func (s *Stage) describeCluster() []string {
	faults := s.describeFaults()
	if len(faults) == 0 {
		faults = []string{"all brokers are up and connected"}
	}
	switch {
	case s.opt.Controller == "quorum" && s.Active() == 0:
		faults = append(faults, fmt.Sprintf("there is no active controller, so leaders and ISRs cannot change: electing one takes %d of the %d brokers",
			len(s.brokers)/2+1, len(s.brokers)))
	case s.opt.Controller == "manual":
		faults = append(faults, "the manual controller elects a leader only when you call Failover")
	}
	return faults
}

func (s *Stage) describePartition(p Partition) string {
	if st := s.leaderStatus(p); st.Leader != 0 {
		return fmt.Sprintf("%v has leader %d, replicas %v and ISR %v", p, st.Leader, st.Replicas, st.ISR)
	}
	if _, ok := s.newestAssignment(p); ok {
		return fmt.Sprintf("%v has no leader", p)
	}
	return cmp.Or(s.describeUnknown(p), fmt.Sprintf("%v does not exist in any broker's metadata", p))
}

func (s *Stage) describeFaults() (faults []string) {
	for i, b := range s.brokers {
		if !b.up {
			faults = append(faults, fmt.Sprintf("broker %d is down (see Start)", b.id))
		}
		if delay := s.slow[b.id]; delay > 0 {
			faults = append(faults, fmt.Sprintf("messages of broker %d are delayed by %v (see Heal)", b.id, delay))
		}
		if s.lagging[b.id] {
			faults = append(faults, fmt.Sprintf("the replication of broker %d is stalled (see Heal)", b.id))
		}
		for _, other := range s.brokers[i+1:] {
			if s.cut[[2]BrokerID{b.id, other.id}] {
				faults = append(faults, fmt.Sprintf("brokers %d and %d cannot reach each other (see Heal)", b.id, other.id))
			}
		}
	}
	return faults
}
