package kafkatest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A Run is one call of a [Sweep]'s test function, with its own cluster and at most one fault.
//
// Consumer and Job fail the test if the service panics, hangs, leaves a goroutine running, or returns without trying to
// end its transaction. When a process is gone, they end its group memberships and transactions at once, in place of the
// timeouts. A test may call them several times, one after another, from its own goroutine.
type Run struct {
	*Cluster
	Fault Fault // "" in the run without a fault

	timing  timing
	trace   *trace
	effects chan struct{} // a lock for the effects of Process.Call and Process.Do; a mutex would stop the virtual clock
	starts  int

	// These may be read from outside the run's synctest bubble.
	current          atomic.Pointer[Process]
	waits            atomic.Int64 // grows as long as the clock advances
	crashed, skipped atomic.Bool

	outageMu      sync.Mutex
	outageEnd     time.Time
	outageRefused int
}

// timing holds the durations of a run.
type timing struct {
	interval time.Duration // of the clients' autocommits and fetches
	hold     time.Duration // how long a call hangs before CrashBefore, so that a commit can overtake it
	outage   time.Duration
	settle   time.Duration // for something that is not expected to take any time
	patience time.Duration // for the service to make progress
	maxPause time.Duration // between two looks at the service
}

var (
	realTiming = timing{interval: 100 * time.Millisecond, hold: 400 * time.Millisecond, outage: 5 * time.Second,
		settle: time.Second, patience: 10 * time.Second, maxPause: 50 * time.Millisecond}
	virtualTiming = timing{interval: time.Second, hold: 15 * time.Second, outage: 5 * time.Minute,
		settle: 15 * time.Second, patience: 10 * time.Minute, maxPause: time.Minute}
)

const (
	minPause  = 5 * time.Millisecond
	maxStarts = 10
)

// A service that retries without a pause keeps the virtual clock still, so these limits count instead.
const (
	maxRefusals = 10_000 // in an outage
	maxSteps    = 100_000
)

func newRun(planned injection, t timing) *Run {
	return &Run{Fault: planned.fault, timing: t, trace: newTrace(planned)}
}

func (r *Run) execute(t testing.TB, opt Options, test func(testing.TB, *Run)) {
	defer func() { r.skipped.Store(t.Skipped()) }()
	r.effects = make(chan struct{}, 1)
	r.Cluster = Start(t, opt)
	r.requirePlaintext()
	test(t, r)
}

// Crashed reports whether the fault has killed a process, which then lost whatever it held in memory.
func (r *Run) Crashed() bool { return r.crashed.Load() }

// Job runs a service that returns when its work is done. It starts main again after an error, a crash or SIGTERM, until
// it returns nil without any of them.
func (r *Run) Job(main func(p *Process) error) {
	r.t.Helper()
	for range maxStarts {
		if p := r.supervise(main, nil); p.succeeded.Load() {
			return
		}
	}
	r.t.Fatalf("kafkatest: the job has not succeeded after %d starts", maxStarts)
}

// Consumer runs a service that works until Process.Ctx is canceled. It starts main again whenever it returns or
// crashes, and stops it when the group has caught up with the topics, as defined by [Cluster.WaitForGroup].
func (r *Run) Consumer(group string, topics []string, main func(p *Process) error) {
	r.t.Helper()
	if len(topics) == 0 {
		r.t.Fatalf("kafkatest: Consumer needs the topics that group %q reads", group)
	}
	w, closeClient, err := r.newGroupWait(group, topics)
	if err != nil {
		r.t.Fatal(err)
	}
	defer closeClient()
	var lag string
	caughtUp := func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), helperTimeout)
		defer cancel()
		clear(w.ends) // the service may write to these topics too
		lag = strings.Join(w.check(ctx), "; ")
		return lag == ""
	}
	for range maxStarts {
		p := r.supervise(main, caughtUp)
		if caughtUp() { // an idle service may commit when it exits
			return
		}
		if p.stall != "" && !p.commitRefused.Load() {
			r.t.Fatalf("kafkatest: group %q has not caught up (%s), and %s", group, lag, p.stall)
		}
	}
	r.t.Fatalf("kafkatest: group %q has not caught up after %d starts: %s", group, maxStarts, lag)
}

// supervise runs one process until it is gone. It sends SIGTERM once caughtUp returns true, or the service is idle.
// caughtUp is nil for a job.
func (r *Run) supervise(main func(p *Process) error, caughtUp func() bool) *Process {
	r.t.Helper()
	p := r.startProcess(main)
	defer p.reap()
	patience := r.timing.patience
	if r.Fault == Outage {
		patience += r.timing.outage
	}
	limit := func() time.Duration {
		if caughtUp != nil && p.commitRefused.Load() { // the service may only log that, and wait for more records
			return r.timing.settle
		}
		return patience
	}
	if !r.await(p.Ctx.Done(), limit, caughtUp) {
		p.stall = fmt.Sprintf("%s hangs: it has made no progress for %v%s", p.name, limit(), p.goroutines())
		if caughtUp == nil {
			r.t.Fatal("kafkatest: " + p.stall)
		}
	}
	if p.Ctx.Err() == nil {
		r.trace.notef("%s is stopped", p.name)
		p.os.Terminate()
	}
	if !r.await(p.os.Done(), fixed(patience), nil) {
		r.t.Fatalf("kafkatest: %s hangs: it has not returned %v after its context was canceled%s", p.name, patience, p.goroutines())
	}
	p.reap()
	if problem := p.problem.Load(); problem != nil {
		r.t.Fatalf("kafkatest: %s %s", p.name, *problem)
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
	r.requireEffectsDone(p)
	if !p.killed.Load() {
		p.requireTransactionsEnded()
		p.requireNoLeak()
	}
	if p.wroteWithoutAcks.Load() { // no response tells when the broker has stored the last write
		r.await(nil, fixed(r.timing.settle), nil)
	}
	p.expire()
	if r.trace.injected() {
		r.setOutage(0) // the restart takes that long
	}
	return p
}

func fixed(d time.Duration) func() time.Duration { return func() time.Duration { return d } }

// await waits until done is closed or, if it is not nil, isDone returns true. It reports false if the service makes no
// progress for the limit, or never ends. It adds up its pauses, so a stall of the test process counts as only one.
func (r *Run) await(done <-chan struct{}, limit func() time.Duration, isDone func() bool) bool {
	const maxLimits = 12
	var idle, total time.Duration
	_, seen := r.trace.progress()
	for idle < limit() && total < maxLimits*r.timing.patience {
		pause := min(max(idle/2, minPause), r.timing.maxPause)
		select {
		case <-done:
			return true
		case <-time.After(pause):
		}
		r.waits.Add(1)
		if isDone != nil && isDone() {
			return true
		}
		idle, total = idle+pause, total+pause
		if _, advances := r.trace.progress(); advances != seen {
			seen, idle = advances, 0
		}
	}
	return false
}

// requireEffectsDone waits for an effect that began before the process was gone, so that the test may read its fakes.
func (r *Run) requireEffectsDone(p *Process) {
	r.t.Helper()
	isFree := func() bool {
		select {
		case r.effects <- struct{}{}:
			<-r.effects
			return true
		default:
			return false
		}
	}
	if !isFree() && !r.await(nil, fixed(r.timing.patience), isFree) {
		r.t.Fatalf("kafkatest: an effect that %s passed to Call or Do does not return", p.name)
	}
}

// setOutage makes the outage end after d.
func (r *Run) setOutage(d time.Duration) {
	r.outageMu.Lock()
	defer r.outageMu.Unlock()
	r.outageEnd = r.net.Now().Add(d)
}

// refuses reports whether an outage fails a step of a series.
func (r *Run) refuses(s series) bool {
	r.outageMu.Lock()
	defer r.outageMu.Unlock()
	if s != r.trace.planned.series || !r.net.Now().Before(r.outageEnd) || r.outageRefused == maxRefusals {
		return false
	}
	r.outageRefused++
	return true
}
