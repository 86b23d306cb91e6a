package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"
)

// An Instance is a service that runs on a cluster until the test ends it. Its methods are safe for
// concurrent use, except inside an effect of [Process.Call] or [Process.Do].
type Instance struct {
	p       *Process
	err     atomic.Pointer[error] // what main returned while the process was alive
	stopped atomic.Bool
}

// StartInstance runs main in a new goroutine, as one process of a service. main is written as for
// [Run.Consumer], but keeps its own intervals and timeouts, and nothing restarts it. The test fails
// if it panics, or returns an error and [Instance.Stop] is never called. It is killed when the test
// ends.
func (c *Cluster) StartInstance(main func(p *Process) error) *Instance {
	c.t.Helper()
	if c.run != nil {
		c.t.Fatal("kafkatest: a sweep cannot start instances; use Run.Consumer, or Start or Experiment")
	}

	c.mu.Lock()
	p := c.newProcess(fmt.Sprint("instance ", len(c.instances)+1))
	i := &Instance{p: p}
	c.instances = append(c.instances, i)
	c.mu.Unlock()

	go func() {
		defer close(p.returned)
		defer p.os.Exit()
		defer func() {
			if v := recover(); v != nil && !p.os.Gone() {
				p.fail("panicked: %v\n%s", v, debug.Stack())
			}
		}()

		p.labelGoroutine()
		err := main(p)
		p.awaitThaw()
		wasCanceled := p.Ctx.Err() != nil && errors.Is(err, context.Canceled)
		if !p.os.Gone() && !wasCanceled {
			i.err.Store(&err)
		}
	}()

	// As in a sweep, a process that is gone may leave its clients open.
	context.AfterFunc(p.os.Context(), func() {
		<-p.os.Done()
		_ = awaitClosed(p.returned, realTiming.settle)
		p.closeOpenClients()
	})
	c.t.Cleanup(i.cleanUp)
	return i
}

// Kill ends the instance at once, as kill -9 does. Nothing more of it reaches a broker, and Call, Do
// and Handled have no effect. Its group notices when its session times out.
func (i *Instance) Kill() { i.p.cluster.betweenEffects(func() { i.p.os.Kill("kill -9") }) }

// Stop cancels Process.Ctx, as SIGTERM does, and waits for main to return. It returns main's error,
// even an earlier one, unless that is the cancellation. It fails the test if main hangs.
func (i *Instance) Stop() error {
	p, c := i.p, i.p.cluster
	c.t.Helper()
	if p.thawed.Load() != nil && !p.os.Gone() {
		c.t.Fatalf("kafkatest: %s is frozen, so it cannot stop; call Thaw first, or Kill", p.name)
	}

	i.stopped.Store(true)
	p.os.Terminate()
	if err := awaitClosed(p.os.Done(), c.patience()); err != nil {
		c.t.Fatalf("kafkatest: %s hangs: it has not returned %v after its context was canceled%s",
			p.name, c.patience(), p.goroutines())
	}
	i.requireNoProblem()
	return i.result()
}

// Freeze stalls the instance until Thaw, as a long garbage collection or a paused machine does. Its
// connections carry nothing meanwhile. Its goroutines run on until they need a broker, Call, Do
// or Handled, and then wait.
func (i *Instance) Freeze() {
	i.p.cluster.betweenEffects(func() { i.p.thawed.CompareAndSwap(nil, new(make(chan struct{}))) })
}

// Thaw lets a frozen instance continue. If it has been replaced meanwhile, it is a zombie.
func (i *Instance) Thaw() {
	if thawed := i.p.thawed.Swap(nil); thawed != nil {
		close(*thawed)
	}
}

func (i *Instance) result() error {
	if err := i.err.Load(); err != nil {
		return *err
	}
	return nil
}

// requireNoProblem fails the test if the service has panicked or misused its process.
func (i *Instance) requireNoProblem() {
	t := i.p.cluster.t
	t.Helper()
	if problem := i.p.problem.Swap(nil); problem != nil {
		t.Fatalf("kafkatest: %s %s", i.p.name, *problem)
	}
}

// unseenError describes an error of main that Stop has not returned, or returns "".
func (i *Instance) unseenError() string {
	if i.result() == nil || i.stopped.Load() {
		return ""
	}
	return fmt.Sprintf("%s returned by itself: %v", i.p.name, i.result())
}

func (i *Instance) cleanUp() {
	c := i.p.cluster
	i.p.os.Exit()
	if currentBubble() != "" { // the virtual clock stops when the test ends
		_ = awaitClosed(i.p.returned, virtualTiming.settle)
	}
	i.p.closeOpenClients()

	i.requireNoProblem()
	if text := i.unseenError(); text != "" {
		c.t.Errorf("kafkatest: %s. If that is expected, call Stop, which returns the error", text)
	}
}

func (c *Cluster) startedInstances() []*Instance {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.instances)
}

// betweenEffects calls f while no effect of Process.Call or Process.Do runs.
func (c *Cluster) betweenEffects(f func()) {
	c.effects <- struct{}{}
	defer func() { <-c.effects }()
	f()
}

// patience is how long an instance or a group may take for a step. It outlasts the clients' default
// session and rebalance timeouts.
func (c *Cluster) patience() time.Duration {
	if currentBubble() != "" {
		return virtualTiming.patience
	}
	return 2 * time.Minute
}

// awaitClosed returns context.DeadlineExceeded unless done is closed within the limit.
func awaitClosed(done <-chan struct{}, limit time.Duration) error {
	select {
	case <-done:
		return nil
	case <-time.After(limit):
		return context.DeadlineExceeded
	}
}
