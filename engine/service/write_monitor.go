package service

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"
)

// writeMonitor notices when a series of writes, made one at a time, keeps failing or hangs. It adds
// up the intervals between checks instead of reading a clock, so that a pause of the whole process
// does not look like a hung write.
type writeMonitor struct {
	mu       sync.Mutex
	writing  bool
	err      error         // the result of the last write
	stuckFor time.Duration // time spent writing, or waiting for a retry, since the last success
}

// run makes one write, and returns its result.
func (m *writeMonitor) run(write func() error) error {
	m.mu.Lock()
	m.writing = true
	m.mu.Unlock()

	err := write()

	m.mu.Lock()
	defer m.mu.Unlock()
	m.writing = false
	m.err = err
	if err == nil {
		m.stuckFor = 0
	}
	return err
}

// advance tells the monitor that d has passed.
func (m *writeMonitor) advance(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.writing || m.err != nil {
		m.stuckFor += d
	}
}

// problem returns an error if writes to the named target have failed or hung for too long, and at
// least for the given grace period.
func (m *writeMonitor) problem(target string, grace time.Duration) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	switch {
	case m.stuckFor < grace:
		return nil
	case m.err != nil && m.stuckFor >= failedWriteTimeout:
		return fmt.Errorf("cannot write to %s: %w", target, fileError(m.err))
	case m.stuckFor >= hungWriteTimeout:
		return fmt.Errorf("cannot write to %s: a disk write has hung for over %v",
			target, hungWriteTimeout)
	}
	return nil
}

// fileError returns the file system's own error in err, or else err. The layers above it add advice
// for a broker that cannot start, which does not apply to one that keeps retrying.
func fileError(err error) error {
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		return cause
	}
	return err
}

// works reports whether the last write succeeded, and the current one is not slow.
func (m *writeMonitor) works() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.err == nil && m.stuckFor < failedWriteTimeout
}
