package judge

import (
	"cmp"
	"fmt"

	"logbook/engine/vfs"
)

// A trial is one run of a sweep's history, or the recovery from one power failure in it.
type trial[M any] struct {
	story
	model M
	disk  *faultyDisk

	ops, failAt int    // disk operations so far, and the number of the one that fails
	failSyncs   string // for the next call; see diskActivity
	failed      diskOp // the operation that failed in the latest call, if any
	mayRefuse   bool   // whether this process has had a disk error
	err         error  // of a call that had no reason to fail

	callName string // of the latest call
	callRule string // of the latest call that has one
	called   bool   // whether the current step has made a call that can change the disk or the model
	cuts     []powerCut[M]
}

// A powerCut is a moment at which the power can fail.
type powerCut[M any] struct {
	story story
	rule  string // the one to cite if something is lost
	model M
	disk  *vfs.Mem
	after string // the call that has just returned, or "" during a call
}

// retry takes steps in a new process, which finds the given disk.
func (c powerCut[M]) retry(disk *vfs.Mem, steps []step[M]) error {
	t := &trial[M]{model: c.model, disk: newFaultyDisk(disk)}
	return t.takeSteps(steps)
}

// passesOnRetry reports whether steps that failed on a copy of disk can also pass on one.
func (c powerCut[M]) passesOnRetry(disk *vfs.Mem, steps []step[M]) bool {
	const retries = 16
	for range retries {
		if c.retry(disk.Kill(), steps) == nil {
			return true
		}
	}
	return false
}

// run takes steps, and describes the first failure.
func (t *trial[M]) run(steps ...step[M]) error {
	if err := t.takeSteps(steps); err != nil {
		return t.verdict(err)
	}
	return nil
}

func (t *trial[M]) takeSteps(steps []step[M]) error {
	return catchPanics(func(steps []step[M]) error {
		for _, next := range steps {
			if err := next(t); err != nil {
				return err
			}
			if t.err != nil {
				return t.err
			}
		}
		return nil
	})(steps)
}

// advance takes a step, and returns the moments in and after it at which the power can fail.
func (t *trial[M]) advance(next step[M]) ([]powerCut[M], error) {
	t.cuts = nil
	t.called = false
	if err := t.run(next); err != nil || !t.called {
		return nil, err
	}

	last := powerCut[M]{t.story, t.callRule, t.model, t.disk.mem.Kill(), t.callName}
	return append(t.cuts, last), nil
}

// call runs f, which calls the reader's code, and reports whether it succeeded. The model must
// already allow every outcome of an interrupted call. The rule says how the call keeps its promise.
func (t *trial[M]) call(name, rule string, f func() error) bool {
	t.callName = name
	t.callRule = cmp.Or(rule, t.callRule)
	before := t.story

	a := &diskActivity{failAt: t.failAt - t.ops, failSyncs: t.failSyncs}
	err := t.watchCall(name, a, f)
	t.ops += a.ops
	t.failSyncs = ""
	t.failed = a.failed
	t.called = t.called || err == nil || len(a.changes) > 0

	changes := a.changes
	if err == nil && len(changes) > 0 {
		changes = changes[:len(changes)-1] // that disk remains after the call, when more is promised
	}
	for _, c := range changes {
		s := before
		s.tellCall(name, fmt.Sprint("gets as far as ", c.op), c.failed)

		switch {
		case c.failed == (diskOp{}) && a.failAt > 0:
			continue // the run without a disk error has had this moment
		case c.failed == c.op:
			continue // a power failure during the operation would have had the same outcomes
		case c.failed != (diskOp{}):
			s.errorRule = ruleReturnError
		}
		t.cuts = append(t.cuts, powerCut[M]{s, t.callRule, t.model, c.disk, ""})
	}

	switch {
	case a.failed != (diskOp{}) && err == nil:
		t.mayRefuse = true
		t.errorRule = ruleReturnError
	case a.failed != (diskOp{}):
		t.mayRefuse = true
		t.errorRule = ruleAfterError
	case err != nil && !t.mayRefuse:
		t.err = fmt.Errorf("%s fails on a working disk: %w", name, err)
	}
	return err == nil
}

// watchCall runs f with the faults of a, and adds its outcome to the story.
func (t *trial[M]) watchCall(name string, a *diskActivity, f func() error) error {
	outcome := "panics"
	t.disk.watch(a)
	defer func() {
		t.disk.stop()
		t.tellCall(name, outcome, a.failed)
	}()

	if err := f(); err != nil {
		outcome = "returns an error"
		return err
	}
	outcome = "succeeds"
	return nil
}

// open is call for the part's Open. If a disk error makes that fail, a new process tries again.
func (t *trial[M]) open(rule string, f func(vfs.FS) error) bool {
	for !t.call("Open", rule, func() error { return f(t.disk) }) {
		if t.err != nil {
			return false
		}
		t.restart("the process exits", t.disk.mem.Kill())
	}
	return true
}

// restart ends the process. The next one finds the given disk.
func (t *trial[M]) restart(event string, disk *vfs.Mem) {
	t.tell(event)
	t.disk = newFaultyDisk(disk)
	t.mayRefuse = false
	if t.errorRule == ruleAfterError {
		t.errorRule = ruleAfterRestart
	}
}

func kill[M any](t *trial[M]) error {
	t.restart("the process is killed", t.disk.mem.Kill())
	return nil
}

func cutPower[M any](t *trial[M]) error {
	t.restart("the power fails", t.disk.mem.LosePower())
	return nil
}

// failNext makes "Sync" or "SyncDir" fail in the next call, whichever operation the sweep fails.
func failNext[M any](method string) step[M] {
	return func(t *trial[M]) error {
		t.failSyncs = method
		return nil
	}
}
