package kafkatest

import (
	"cmp"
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
// Consumer and Job fail the test if the service panics, hangs, is seen to bypass its Process, or
// returns without trying to end its transaction. When a process is gone, they end its group
// memberships and transactions at once, in place of the timeouts. A test may call them several
// times, one after another, from its own goroutine.
type Run struct {
	*Cluster
	// Fault is "" in a run without a fault. It is LostRequest in the run "timeout", Sigterm in
	// "sigterm-after", and PermanentError in "partition-error" and "late-partition-error".
	Fault Fault

	timing timing
	trace  *trace
	starts int
	ports  []int    // for in-memory brokers
	wired  sync.Map // the local addresses of the processes' connections

	bypasses bypassLog

	// These may be read from outside the run's synctest bubble.
	current          atomic.Pointer[Process]
	waits            atomic.Int64 // grows as long as the clock advances, or an outage refuses steps
	crashed, skipped atomic.Bool
	inputs           atomic.Int64 // records that the test has produced
	fetched          atomic.Bool  // by the service
	lagged           atomic.Bool  // the run failed because a consumer was idle
	reachedDecoy     atomic.Bool
	abandoned        atomic.Bool // the sweep has gone on without the bubble
	needsSockets     chan struct{}

	outageMu      sync.Mutex
	outageEnd     time.Time
	outageRefused int
}

const maxStarts = 10

// A service that retries without a pause keeps the virtual clock still, so these limits count instead.
const (
	maxRefusals = 10_000 // in an outage
	maxSteps    = 100_000
)

func newRun(planned injection, t timing) *Run {
	return &Run{
		Fault:        planned.fault.base(),
		timing:       t,
		trace:        newTrace(planned),
		needsSockets: make(chan struct{}, 1),
	}
}

func (r *Run) execute(t testing.TB, opt Options, test func(testing.TB, *Run)) {
	defer func() { r.skipped.Store(t.Skipped()) }()
	r.timing.outage = cmp.Or(opt.SweepOutage, r.timing.outage)
	r.Cluster = start(t, opt, r)
	r.requirePlaintext()

	defer r.logBypasses()
	test(t, r)
}

func (r *Run) logBypasses() {
	if !r.abandoned.Load() { // otherwise its test may have ended
		r.bypasses.print(r.t)
	}
}

func (r *Run) report() string { return r.trace.report(r.Crashed()) }

// requestSockets abandons a run in virtual time, so that the sweep repeats it on sockets.
func (r *Run) requestSockets() {
	if !r.abandoned.Swap(true) {
		r.needsSockets <- struct{}{}
	}
}

// never belongs to no bubble, so a goroutine that waits for it stops its bubble's clock for good.
var never = make(chan struct{})

// freezeIfAbandoned keeps an abandoned run from using its test, which may have ended.
func (r *Run) freezeIfAbandoned() {
	if r.abandoned.Load() {
		<-never
	}
}

// startLimit returns how often a service may be started. One may return after each poll.
func (r *Run) startLimit() int {
	if r.trace.planned.severalPolls {
		return maxStarts + int(r.inputs.Load())
	}
	return maxStarts
}

// Crashed reports whether the fault has killed a process, which then lost whatever it held in memory.
func (r *Run) Crashed() bool { return r.crashed.Load() }

// Job runs a service that returns when its work is done. It starts main again after an error, a crash or SIGTERM, until
// it returns nil without any of them.
func (r *Run) Job(main func(p *Process) error) {
	r.t.Helper()
	starts := r.startLimit()
	for range starts {
		if p := r.supervise(main, nil); p.succeeded.Load() {
			r.trace.endJob()
			return
		}
	}
	r.t.Fatalf("kafkatest: the job has not succeeded after %d starts", starts)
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
	starts := r.startLimit()
	var cause string
	for range starts {
		p := r.supervise(main, caughtUp)
		if p.held.Load() != nil && caughtUp() {
			// The commit was right if the service has saved the write, as in an outbox.
			until := r.net.Now().Add(r.timing.recovery)
			p = r.supervise(main, func() bool { return r.net.Now().After(until) && caughtUp() })
		}
		if caughtUp() { // an idle service may commit when it exits
			return
		}

		cause = p.explainLag(w)
		if p.stall != "" && !p.commitRefused.Load() {
			r.lagged.Store(true)
			r.t.Fatalf("kafkatest: group %q has not caught up (%s), and %s%s",
				group, lag, p.stall, cause)
		}
	}
	r.t.Fatalf("kafkatest: group %q has not caught up after %d starts: %s%s",
		group, starts, lag, cause)
}

// supervise runs one process until it is gone. It sends SIGTERM once caughtUp returns true, or the service is idle.
// caughtUp is nil for a job.
func (r *Run) supervise(main func(p *Process) error, caughtUp func() bool) *Process {
	r.t.Helper()
	p := r.startProcess(main)
	defer p.reap()
	patience := r.patience()
	limit := func() time.Duration {
		if caughtUp != nil && p.commitRefused.Load() { // the service may only log that, and wait for more records
			return r.timing.settle
		}
		return patience
	}
	canStop := func() bool { return caughtUp != nil && caughtUp() && !p.isBusy() }

	err := r.await(p.Ctx.Done(), limit, canStop)
	p.requireWired()
	if err != nil {
		p.stall = fmt.Sprintf("%s hangs: %v%s", p.name, err, p.goroutines())
		if caughtUp == nil {
			r.t.Fatal("kafkatest: " + p.stall)
		}
	}
	if p.Ctx.Err() == nil {
		r.trace.notef("%s is stopped", p.name)
		p.os.Terminate()
	}
	if err := r.await(p.os.Done(), fixed(patience), nil); err != nil {
		r.t.Fatalf("kafkatest: %s hangs: it has not returned since its context was canceled, and %v%s",
			p.name, err, p.goroutines())
	}

	p.reap()
	p.requireWired()
	if problem := p.problem.Load(); problem != nil {
		r.t.Fatalf("kafkatest: %s %s", p.name, *problem)
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
	r.requireEffectsDone(p)
	if !p.killed.Load() {
		p.requireTransactionsEnded()
		p.logGoroutines()
	}
	if p.wroteWithoutAcks.Load() { // no response tells when the broker has stored the last write
		_ = r.await(nil, fixed(r.timing.settle), nil)
	}
	p.expire()
	if r.trace.injected() {
		r.setOutage(0) // the restart takes that long
	}
	return p
}

// patience returns how long the service may go without progress, given the run's fault.
func (r *Run) patience() time.Duration {
	switch r.trace.planned.fault {
	case Outage: // a backoff that doubles can take as long again
		return r.timing.patience + 2*r.timing.outage
	case timeout:
		return r.timing.patience + r.timing.maxDeadline
	}
	return r.timing.patience
}

func fixed(d time.Duration) func() time.Duration { return func() time.Duration { return d } }

// await waits until done is closed or, if it is not nil, isDone returns true. It returns an error
// if the service makes no progress for the limit, or never ends. It adds up its pauses, so a stall
// of the test process counts as only one.
func (r *Run) await(done <-chan struct{}, limit func() time.Duration, isDone func() bool) error {
	defer r.freezeIfAbandoned()
	maxTotal := 12 * r.patience()
	var idle, total time.Duration
	_, seen := r.trace.progress()
	for idle < limit() {
		r.freezeIfAbandoned()
		if total >= maxTotal {
			return fmt.Errorf("it is still working after %v, the limit for one process", maxTotal)
		}

		pause := min(max(idle/2, minPause), r.timing.maxPause)
		select {
		case <-done:
			return nil
		case <-time.After(pause):
		}
		r.waits.Add(1)
		if isDone != nil && isDone() {
			return nil
		}
		idle, total = idle+pause, total+pause
		if _, advances := r.trace.progress(); advances != seen {
			seen, idle = advances, 0
		}
	}
	return fmt.Errorf("it has made no progress for %v", limit())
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
	if !isFree() && r.await(nil, fixed(r.timing.patience), isFree) != nil {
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
	r.waits.Add(1) // on a slow machine, the retries between two ticks of the clock can take long
	return true
}
