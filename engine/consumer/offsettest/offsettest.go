// Package offsettest (public API) helps programs that implement consumer.OffsetStore: it is a conformance suite in the style of
// testing/fstest.
package offsettest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"

	"logbook/engine/consumer"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// Opener opens or creates a store in dir.
type Opener func(fsys vfs.FS, dir string) (consumer.OffsetStore, error)

const dir = "offsets"

// TestStore runs all Checks and returns their joined errors.
func TestStore(open Opener) error {
	var problems []error
	for _, c := range Checks {
		if err := c.Run(open); err != nil {
			problems = append(problems, fmt.Errorf("offset store conformance check failed: %s: %w", c.Name, err))
		}
	}
	return errors.Join(problems...)
}

// Check is one conformance test.
type Check struct {
	Name string
	Run  func(Opener) error
}

// Checks lists what TestStore checks, for programs that report on each check.
var Checks = []Check{
	{"unset differs from 0", checkUnset}, {"independence", checkIndependence}, {"regression", checkRegression},
	{"misuse", checkInvalidInput}, {"restart", checkRestart}, {"concurrent commits", checkConcurrentCommits},
	{"every crash", checkCrashes}, {"failing disk", checkDiskErrors},
}

var worker = consumer.OffsetKey{Consumer: "worker", Topic: "events", Partition: 0}

// expectOffset returns an error if the committed offset differs from the wanted one. Pass -1 to expect no committed
// offset.
func expectOffset(s consumer.OffsetStore, p consumer.OffsetKey, want int64) error {
	offset, ok, err := s.Committed(p)
	if err != nil {
		return err
	}
	if !ok {
		offset = -1
	}
	if offset != want {
		return fmt.Errorf("%s: committed offset is %d, want %d (-1 means none)", p, offset, want)
	}
	return nil
}

func checkUnset(open Opener) error {
	s, err := open(vfs.NewMem(), dir)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := expectOffset(s, worker, -1); err != nil {
		return err
	}
	if err := s.Commit(worker, 0); err != nil {
		return err
	}
	return expectOffset(s, worker, 0)
}

func checkIndependence(open Opener) error {
	s, err := open(vfs.NewMem(), dir)
	if err != nil {
		return err
	}
	defer s.Close()
	all := []consumer.OffsetKey{
		worker, {Consumer: "other", Topic: "events"}, {Consumer: "worker", Topic: "other"},
		{Consumer: "worker", Topic: "events", Partition: 1},
	}
	for i, p := range all {
		if err := s.Commit(p, int64(10+i)); err != nil {
			return err
		}
	}
	for i, p := range all {
		if err := expectOffset(s, p, int64(10+i)); err != nil {
			return err
		}
	}
	return nil
}

func checkRegression(open Opener) error {
	s, err := open(vfs.NewMem(), dir)
	if err != nil {
		return err
	}
	defer s.Close()
	for _, offset := range []int64{5, 5, 9} {
		if err := s.Commit(worker, offset); err != nil {
			return err
		}
	}
	err = s.Commit(worker, 8)
	re, ok := errors.AsType[*consumer.OffsetRegressionError](err)
	if !ok || re.Committed != 9 || re.Wanted != 8 {
		return fmt.Errorf("the store must not move a committed offset backward: committing offset 8 after 9 returned %v, want an OffsetRegressionError", err)
	}
	return expectOffset(s, worker, 9)
}

func checkInvalidInput(open Opener) error {
	s, err := open(vfs.NewMem(), dir)
	if err != nil {
		return err
	}
	defer s.Close()
	if s.Commit(worker, -1) == nil {
		return errors.New("the store accepted a commit with a negative offset; want an error")
	}
	for _, bad := range []consumer.OffsetKey{
		{Consumer: "../escape", Topic: "events"}, {Consumer: "", Topic: "events"}, {Consumer: "worker", Topic: "a/b"},
	} {
		if _, ok := errors.AsType[*topic.NameError](s.Commit(bad, 1)); !ok {
			return fmt.Errorf("the invalid names in %+v are accepted by Commit; want a *topic.NameError", bad)
		}
	}
	bad := worker
	bad.Partition = -1
	if s.Commit(bad, 1) == nil {
		return errors.New("the store accepted a commit with a negative partition number; want an error")
	}
	return expectOffset(s, worker, -1)
}

func checkRestart(open Opener) error {
	disk := vfs.NewMem()
	for i := range 5 {
		s, err := open(disk, dir)
		if err != nil {
			return err
		}
		if err := expectOffset(s, worker, int64(i-1)); err != nil {
			return err
		}
		if err := s.Commit(worker, int64(i)); err != nil {
			return err
		}
		if err := s.Close(); err != nil {
			return err
		}
	}
	return nil
}

// checkConcurrentCommits commits from several goroutines, each to its own partition.
func checkConcurrentCommits(open Opener) error {
	s, err := open(vfs.NewMem(), dir)
	if err != nil {
		return err
	}
	defer s.Close()
	var wg sync.WaitGroup
	problems := make([]error, 8)
	for i := range problems {
		wg.Go(func() {
			p := worker
			p.Partition = i
			for offset := range int64(20) {
				if err := s.Commit(p, offset); err != nil {
					problems[i] = err
					return
				}
			}
			problems[i] = expectOffset(s, p, 19)
		})
	}
	wg.Wait()
	return errors.Join(problems...)
}

// checkCrashes simulates a power failure after each disk operation. The store must reopen with the last acknowledged commit
// or the one in flight, and accept new commits.
func checkCrashes(open Opener) error {
	disk := vfs.NewMem()
	disk.BlockSize = 64
	rng := rand.New(rand.NewPCG(3, 4))
	acked, inFlight := int64(-1), int64(-1)
	var found error
	disk.After = func(op vfs.Op) {
		for c := range disk.Crashes(10, rng) {
			if found != nil {
				return
			}
			if err := checkAfterCrash(open, c.FS, acked, inFlight); err != nil {
				found = fmt.Errorf("the store failed to recover from a power failure after %s (committed offset: %d; disk state: %s): %w", op, acked, c.What, err)
			}
		}
	}
	s, err := open(disk, dir)
	if err != nil {
		return err
	}
	for offset := range int64(6) {
		inFlight = offset
		if err := s.Commit(worker, offset); err != nil {
			return err
		}
		acked = offset
		if found != nil {
			return found
		}
	}
	return errors.Join(s.Close(), found)
}

// checkDiskErrors injects an error into each disk operation in turn, and then simulates a process crash. The offset
// read after the restart must be durable.
func checkDiskErrors(open Opener) error {
	for k := 1; ; k++ {
		disk := vfs.NewMem()
		disk.Before = vfs.FailNth(k, syscall.EIO)
		s, err := open(disk, dir)
		acked := int64(-1)
		for offset := int64(0); err == nil && offset < 4; offset++ {
			if err = s.Commit(worker, offset); err == nil {
				acked = offset
			}
		}
		if s != nil && err == nil {
			err = s.Close()
		}
		if serr := checkReadIsDurable(open, disk.Kill(), acked); serr != nil {
			return fmt.Errorf("the store failed to recover from an I/O error injected into disk operation %d (reported as: %v): %w", k, err, serr)
		}
		if err == nil && disk.Ops() < k {
			return nil // the test has now injected a failure into every disk operation
		}
	}
}

func checkReadIsDurable(open Opener, disk *vfs.Mem, acked int64) error {
	committed := func(fsys vfs.FS) (int64, error) {
		s, err := open(fsys, dir)
		if err != nil {
			return 0, fmt.Errorf("reopening the store: %w", err)
		}
		offset, ok, err := s.Committed(worker)
		if !ok {
			offset = -1
		}
		return offset, err // the store is deliberately left open, to simulate a crash
	}
	first, err := committed(disk)
	if err != nil {
		return err
	}
	if first < acked {
		return fmt.Errorf("offset %d was committed, but the store returns %d", acked, first)
	}
	second, err := committed(disk.LosePower())
	if err != nil {
		return err
	}
	if second < first {
		return fmt.Errorf("the store must return only durable offsets, but the committed offset fell from %d to %d after a power failure", first, second)
	}
	return nil
}

func checkAfterCrash(open Opener, fsys vfs.FS, acked, inFlight int64) error {
	s, err := open(fsys, dir)
	if err != nil {
		return fmt.Errorf("reopening the store: %w", err)
	}
	defer s.Close()
	if expectOffset(s, worker, acked) != nil {
		if err := expectOffset(s, worker, inFlight); err != nil {
			return err
		}
	}
	if err := s.Commit(worker, inFlight+1); err != nil {
		return err
	}
	return expectOffset(s, worker, inFlight+1)
}
