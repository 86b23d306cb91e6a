package judge

import (
	"errors"
	"math/rand/v2"
	"slices"

	"logbook/engine/vfs"
)

// A sweep grades a part that stores data. It runs a short history once for each disk operation in
// it, and fails that operation. In every run it also cuts the power after each operation and each
// call, on a copy of the disk, and checks what a new process finds there.
//
// M models what the part has promised so far. It is copied by assignment at each power failure, so
// a step replaces the slices in it instead of changing them.
type sweep[M any] struct {
	model    M
	recovery []step[M] // reopen the part after a power failure, and compare it with the model
	resume   []step[M] // then show that it still works
}

// A history is a sequence of steps. The sweep neither fails nor interrupts a call of its setup.
type history[M any] struct{ setup, steps []step[M] }

// A step makes a call and updates the model. Its error is a broken promise, not the call's error.
type step[M any] func(*trial[M]) error

// A severity says which faults a run has, besides those that its history names.
type severity int

const (
	noFaults       severity = iota
	cutsAfterCalls          // the power fails between calls
	cutsAnywhere            // it also fails during calls, and the next process resumes work
	diskError               // one operation fails, and the power fails anywhere after that
)

// run returns the first failure. Milder runs come first, so that a verdict blames only a fault
// that was needed.
func (s sweep[M]) run(histories ...history[M]) (err error) {
	ops := make([]int, len(histories))
	for _, level := range []severity{noFaults, cutsAfterCalls, cutsAnywhere} {
		for i, h := range histories {
			ops[i], err = s.runOnce(h, level, 0)
			if err != nil {
				return err
			}
		}
	}

	for i, h := range histories {
		for n := range ops[i] {
			if _, err := s.runOnce(h, diskError, n+1); err != nil {
				return err
			}
		}
	}
	return nil
}

// runOnce runs h, in which operation failAt fails unless that is 0. It counts the operations.
func (s sweep[M]) runOnce(h history[M], level severity, failAt int) (ops int, err error) {
	disk := vfs.NewMem()
	disk.BlockSize = 64 // so that a small write can be torn in the middle
	t := &trial[M]{model: s.model, disk: newFaultyDisk(disk)}
	rng := rand.New(rand.NewPCG(uint64(failAt), 3))

	for i, next := range slices.Concat(h.setup, h.steps) {
		if i == len(h.setup) {
			t.ops = 0
			t.failAt = failAt
		}

		cuts, err := t.advance(next)
		switch {
		case err != nil:
			return 0, err
		case level == noFaults || len(cuts) == 0:
			continue
		case level == cutsAfterCalls:
			cuts = cuts[len(cuts)-1:]
		case i < len(h.setup) || t.ops < failAt:
			continue // so far this repeats a milder run
		}

		for _, cut := range cuts {
			if err := s.checkRecovery(cut, level, rng); err != nil {
				return 0, err
			}
		}
	}
	return t.ops, nil
}

// checkRecovery starts a process on each of several disks that a power failure can leave.
func (s sweep[M]) checkRecovery(cut powerCut[M], level severity, rng *rand.Rand) error {
	limit := 4 // few, because these runs are many, and readers add prints
	steps := s.recovery
	if level == cutsAnywhere {
		limit = 12
		steps = slices.Concat(s.recovery, s.resume)
	}

	outcome := ""
	for crash := range cut.disk.Crashes(limit, rng) {
		t := &trial[M]{model: cut.model, story: cut.story, disk: newFaultyDisk(crash.FS.Kill())}
		t.rule = cut.rule
		t.tell("the power fails" + outcome)
		if err := t.takeSteps(steps); err != nil {
			if cut.passesOnRetry(crash.FS, steps) {
				t.errorRule = ""
				err = ruleError{err, ruleSameResult}
			} else if outcome == "" {
				err = s.addCause(err, cut)
			}
			return t.verdict(err)
		}

		// Only the first outcome loses everything that was not fsynced.
		outcome = ", and some unsynced changes reach the disk"
	}
	return nil
}

// addCause adds to err the fsyncs that would have let the part recover from cut, if there are any.
func (s sweep[M]) addCause(err error, cut powerCut[M]) error {
	if cut.after == "" {
		return err // a call in progress is allowed to have unsynced changes
	}

	retry := func(disk *vfs.Mem) error { return cut.retry(disk, s.recovery) }
	missing := failedRecovery{cut.disk, err, retry}.findMissingSyncs()
	if len(missing) == 0 {
		return err
	}

	// After a disk error, a file may need more than an fsync, so the rule is the better advice.
	switch rule := cut.story.errorRule; {
	case rule == "":
		return causeError{err, describeMissingSyncs(missing, cut.after)}
	case rule == ruleAfterRestart && !slices.ContainsFunc(missing, diskOp.isFileSync):
		const why = ", even if Open changes nothing: " +
			"the previous process may have failed to fsync its own change"
		return causeError{err, describeMissingSyncs(missing, "Open") + why}
	}
	return err
}

// checkSyncs runs h without disk errors, and reports a failure only if it lacks an fsync.
func (s sweep[M]) checkSyncs(h history[M]) error {
	_, err := s.runOnce(h, cutsAfterCalls, 0)
	if _, ok := errors.AsType[causeError](err); ok {
		return err
	}
	return nil
}
