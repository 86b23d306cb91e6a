package kafkatest

import (
	"context"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A call is one use of Process.Call.
type call struct {
	step
	p *Process

	// These are set by admit.
	admitted bool
	rank     int // among the calls that arrived together
	fault    Fault
}

// calls is the state that the calls of a process share.
type calls struct {
	delayed   atomic.Int64 // how many the sweep is holding back
	lastDelay atomic.Int64 // when it last released one, in Unix nanoseconds
	late      atomic.Int64 // how many came after the process was gone

	mu      sync.Mutex
	arrived []*call // not admitted yet
}

func (c *call) execute(ctx context.Context, effect func()) error {
	p := c.p
	switch {
	case p.os.Gone():
		return c.refuseLate()
	case ctx.Err() != nil:
		return c.fail(ctx.Err())
	case p.run == nil && p.apply(effect):
		return nil
	case p.run == nil:
		return errGone
	}

	timing := p.run.timing
	c.admit()
	c.delay(timing.latency+timing.latency*time.Duration(c.rank)/1000, nil)

	switch c.fault {
	case LostRequest:
		return networkError(syscall.ECONNRESET)
	case Outage:
		c.delay(timing.refusal, ctx.Done())
		return networkError(syscall.ECONNREFUSED)
	case timeout:
		return c.fail(c.hang(ctx))
	case CrashBefore:
		c.delay(p.holdTime(), nil)
		p.kill()
	case Sigterm:
		c.delay(timing.signal, nil)
	}

	mustApply := c.fault == LostResponse || c.fault == CrashAfter || c.fault == sigtermAfter
	if ctx.Err() != nil && !mustApply {
		return c.fail(ctx.Err())
	}
	if !p.apply(effect) {
		return errGone
	}

	switch c.fault {
	case LostResponse:
		return networkError(syscall.ECONNRESET)
	case CrashAfter:
		p.kill()
		return errGone
	case sigtermAfter:
		p.os.Terminate()
		c.delay(timing.signal, nil)
	}
	return nil
}

// admit makes the call a step of the trace. Calls that arrive together are numbered by their text
// and not by the scheduler, so that a replay hits the same one.
func (c *call) admit() {
	r, calls := c.p.run, &c.p.calls
	calls.mu.Lock()
	calls.arrived = append(calls.arrived, c)
	calls.mu.Unlock()

	c.delay(r.timing.latency, nil)

	calls.mu.Lock()
	defer calls.mu.Unlock()
	if c.admitted || c.p.os.Gone() {
		return
	}
	slices.SortStableFunc(calls.arrived, func(a, b *call) int {
		return strings.Compare(a.text, b.text)
	})
	for i, next := range calls.arrived {
		next.admitted = true
		next.rank = i
		if r.refuses(next.series) {
			r.trace.notef("%s: connection refused", next.text)
			next.fault = Outage
		} else {
			next.fault = c.p.pass(next.step)
		}
	}
	calls.arrived = nil
}

// hang waits for the call's deadline. If there is none, or it is too far away, the call times out
// by itself, as that of an HTTP client does.
func (c *call) hang(ctx context.Context) error {
	timing := c.p.run.timing
	wait := timing.timeout
	deadline, hasDeadline := ctx.Deadline()
	if hasDeadline && time.Until(deadline) <= timing.maxDeadline {
		wait += timing.maxDeadline
	}
	c.delay(wait, ctx.Done())

	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case hasDeadline:
		return context.DeadlineExceeded
	}
	return &net.OpError{Op: "call", Net: "tcp", Err: context.DeadlineExceeded}
}

// delay waits for d, until canceled is closed, or until the process is gone.
func (c *call) delay(d time.Duration, canceled <-chan struct{}) {
	if d == 0 {
		return
	}
	calls := &c.p.calls
	calls.delayed.Add(1)
	defer calls.delayed.Add(-1)

	select {
	case <-time.After(d):
	case <-canceled:
	case <-c.p.os.Done():
	}
	calls.lastDelay.Store(time.Now().UnixNano())
}

// fail adds the call's error to the trace, and returns it.
func (c *call) fail(err error) error {
	if c.p.run != nil && !c.p.os.Gone() {
		c.p.run.trace.notef("%s: %v", c.text, err)
	}
	return err
}

// refuseLate returns an error, which lets most services unwind. It ends a goroutine that keeps
// trying.
func (c *call) refuseLate() error {
	if c.p.calls.late.Add(1) > 100 {
		runtime.Goexit()
	}
	return errGone
}

// inFlight reports whether a call is under way, or ended so recently that the next may follow.
func (cs *calls) inFlight() bool {
	return cs.delayed.Load() > 0 || time.Since(time.Unix(0, cs.lastDelay.Load())) < time.Millisecond
}

func networkError(errno syscall.Errno) error {
	return &net.OpError{Op: "call", Net: "tcp", Err: os.NewSyscallError("injected fault", errno)}
}
