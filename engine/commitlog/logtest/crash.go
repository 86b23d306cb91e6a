package logtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"

	"logbook/engine/vfs"
)

func (s *suite) checkKill() error {
	disk := vfs.NewMem()
	if _, err := s.openWithSamples(disk, 25); err != nil {
		return err
	}
	return s.checkRecovery(disk.Kill(), 25, 25)
}

func (s *suite) checkPowerFailure() error {
	if s.traits.SyncsNothing {
		return nil
	}
	disk := vfs.NewMem()
	if _, err := s.openWithSamples(disk, 25); err != nil {
		return err
	}
	return s.checkRecovery(disk.LosePower(), 25, 25)
}

// checkRecovery opens the log and verifies that it holds the first n test records, with low <= n <= high. It then
// appends, reopens and verifies again.
func (s *suite) checkRecovery(disk vfs.FS, low, high int) error {
	n := -1
	for range 2 {
		l, err := s.open(disk, dir)
		if err != nil {
			return fmt.Errorf("reopening the log: %w", err)
		}
		if n < 0 {
			n = int(l.EndOffset())
			if n < low || n > high {
				return fmt.Errorf("recovered %d records, want between %d (acknowledged) and %d (appended)", n, low, high)
			}
		}
		if err := s.verifySamples(l, n); err != nil {
			return err
		}
		if err := s.appendSamples(l, n, n+2); err != nil {
			return fmt.Errorf("appending after recovery: %w", err)
		}
		n += 2
		if err := l.Close(); err != nil {
			return fmt.Errorf("closing the recovered log: %w", err)
		}
	}
	return nil
}

// checkTornTail tears the last append at every byte. The log must truncate the partial record and accept new appends.
func (s *suite) checkTornTail() error {
	disk := vfs.NewMem()
	l, err := s.openWithSamples(disk, 5)
	if err != nil {
		return err
	}
	// Snapshot the disk before the last append. Each simulated crash is this snapshot plus part of the appended bytes, so
	// that only the segment file shows any trace of the append.
	before := disk.Kill()
	if err := s.appendSamples(l, 5, 6); err != nil {
		return err
	}
	whole, file := disk.Kill(), ""
	for _, name := range before.Files(dir) {
		if strings.HasSuffix(name, ".log") {
			file = name
		}
	}
	if file == "" {
		return errors.New("cannot simulate a torn write: the log directory has no segment file (*.log)")
	}
	old, _ := vfs.ReadFile(before, file, 1<<30)
	data, _ := vfs.ReadFile(whole, file, 1<<30)
	from, to := diffRange(old, data)
	for cut := from; cut < to; cut++ {
		for _, zeros := range []bool{true, false} {
			torn := before.Kill()
			torn.Edit(file, func([]byte) []byte {
				b := append([]byte(nil), data...)
				if !zeros && len(b) > len(old) {
					return b[:cut]
				}
				clear(b[cut:]) // in a preallocated file, the unwritten part is zeros
				return b
			})
			if err := s.checkRecovery(torn, 5, 5); err != nil {
				return fmt.Errorf("recovering from a crash that left the last record torn after %d of %d bytes: %w", cut-from, to-from, err)
			}
		}
	}
	return nil
}

// diffRange returns the byte range [from, to) of b that differs from a. The slice b may be longer than a.
func diffRange(a, b []byte) (from, to int) {
	for from < len(a) && from < len(b) && a[from] == b[from] {
		from++
	}
	for to = len(b); to > from && (to > len(a) && b[to-1] == 0 || to <= len(a) && a[to-1] == b[to-1]); to-- {
	}
	return from, to
}

// checkEveryCrash simulates power failures after each disk operation and verifies recovery from each.
func (s *suite) checkEveryCrash() error {
	if s.traits.SyncsNothing {
		return nil
	}
	disk := vfs.NewMem()
	disk.BlockSize = 64
	rng := rand.New(rand.NewPCG(1, 2))
	acked, pending := 0, 0
	var found error
	disk.After = func(op vfs.Op) {
		if found != nil {
			return
		}
		for c := range disk.Crashes(12, rng) {
			if err := s.checkRecovery(c.FS, acked, pending); err != nil {
				found = fmt.Errorf("the log failed to recover from a power failure after %s (%d records acknowledged; disk state: %s): %w", op, acked, c.What, err)
				return
			}
		}
	}
	l, err := s.open(disk, dir)
	if err != nil {
		return err
	}
	for i := range 15 {
		pending = i + 1
		if err := s.appendSamples(l, i, i+1); err != nil {
			return err
		}
		acked = i + 1
		if found != nil {
			return found
		}
	}
	if err := l.Close(); err != nil {
		return err
	}
	return found
}

// checkFailingDisk fails each disk operation in turn.
func (s *suite) checkFailingDisk() error {
	const appends = 10
	for k := 1; ; k++ {
		disk := vfs.NewMem()
		disk.Before = vfs.FailNth(k, syscall.EIO)
		l, err := s.open(disk, dir)
		acked := 0
		if err == nil {
			for acked < appends {
				if err = s.appendSamples(l, acked, acked+1); err != nil {
					break
				}
				acked++
			}
			if err != nil {
				if _, again := l.Append(s.sample(acked)); again == nil {
					return fmt.Errorf("disk operation %d failed during append %d, but the next append succeeded; the log must reject appends after an I/O error", k, acked)
				}
			}
			if cerr := l.Close(); err == nil {
				err = cerr
			}
		}
		state := disk.Kill()
		if !s.traits.SyncsNothing {
			state = disk.LosePower()
		}
		if serr := s.checkRecovery(state, acked, acked+1); serr != nil {
			return fmt.Errorf("recovering after an injected failure of disk operation %d: %w", k, serr)
		}
		if err == nil && disk.Ops() < k {
			return nil // a failure has now been injected into every disk operation
		}
		if err == nil && acked == appends && k > 10_000 {
			return errors.New("the log does too much I/O to test: ten appends exceeded the limit of 10,000 disk operations")
		}
	}
}
