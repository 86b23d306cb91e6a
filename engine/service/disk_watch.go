package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"logbook/engine/internal/schedule"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/replica"
	"logbook/engine/vfs"
)

// A broker that cannot write its metadata log applies no further change, yet its heartbeats keep it
// from being fenced. It would go on leading partitions that it cannot serve, and giving clients
// stale metadata. So it goes offline: it stops talking to its peers and clients, which then treat it
// like any unreachable broker.

const (
	diskCheckInterval = 250 * time.Millisecond
	diskProbeInterval = 2 * time.Second

	// failedWriteTimeout is how long writes may keep failing.
	failedWriteTimeout = 3 * time.Second
	// hungWriteTimeout is how long one write may take. It is long because a slow disk still works.
	hungWriteTimeout = 20 * time.Second

	// rejoinBytes is the free space that an offline broker needs to return.
	rejoinBytes = 1 << 20
)

// An offline broker returns once its disk has worked for a delay. The delay doubles each time, so
// that a nearly full disk does not cause one failover after another. It starts over when the broker
// has stayed online for rejoinDelayReset.
const (
	minRejoinDelay   = 3 * time.Second
	maxRejoinDelay   = 48 * time.Second
	rejoinDelayReset = 5 * time.Minute
)

// diskWatch decides when a broker goes offline because of its disk, and when it returns.
type diskWatch struct {
	s        *Service
	metadata writeMonitor
	probe    writeMonitor
	problem  atomic.Pointer[diskProblem] // nil while the disk works

	voteNeeded atomic.Bool // the other unfenced voters are not a majority
}

// diskProblem is a disk that has failed or hung.
type diskProblem struct {
	err     error
	offline bool
}

// Offline returns why WatchDisk has taken this broker offline, or nil if it has not.
func (s *Service) Offline() error {
	if p := s.disk.problem.Load(); p != nil && p.offline {
		return p.err
	}
	return nil
}

// WatchDisk takes the broker offline while its disk is full, failed or hung, until ctx ends. It
// calls disconnect when [Service.Offline] starts to return an error, and reconnect before that
// ends. If reconnect fails, the broker stays offline and tries again.
//
// It affects only a cluster with the quorum controller. It runs in real time, so a simulation does
// not call it.
func (s *Service) WatchDisk(ctx context.Context, disconnect func(), reconnect func() error) {
	if s.cfg.kind.RaftLog {
		s.disk.run(ctx, disconnect, reconnect)
	}
}

func (w *diskWatch) run(ctx context.Context, disconnect func(), reconnect func() error) {
	var prober sync.WaitGroup
	defer prober.Wait()
	prober.Go(func() {
		for schedule.Sleep(ctx, diskProbeInterval) == nil {
			_ = w.probe.run(w.probeDisk) // the monitor keeps the error
		}
	})

	delay := minRejoinDelay
	for {
		onlineSince := time.Now()
		cause := w.awaitFailure(ctx)
		if cause == nil {
			return
		}
		if time.Since(onlineSince) >= rejoinDelayReset {
			delay = minRejoinDelay
		}

		w.setOffline(cause)
		disconnect()

		if !w.awaitRecovery(ctx, delay, reconnect) {
			return
		}
		w.problem.Store(nil)
		w.s.logger.Info("broker online", "broker", w.s.cfg.ID)
		delay = min(2*delay, maxRejoinDelay)
	}
}

// awaitFailure returns the reason to go offline, or nil once ctx ends.
func (w *diskWatch) awaitFailure(ctx context.Context) error {
	// Two session timeouts allow for a retry of the write, and for the loss of the quorum to show.
	grace := 2 * w.s.cfg.sessionTimeout()

	var controlled time.Duration // how long there has been an active controller
	for w.awaitCheck(ctx) {
		v := w.s.view.Load()
		hasController := v.controllerID != replica.None
		controlled += diskCheckInterval
		if !hasController {
			controlled = 0
		}

		probeErr := w.probe.problem("its data directory", grace)
		if hasController && disk.IsFull(probeErr) {
			probeErr = nil // while it can write its metadata log, it can serve reads and delete topics
		}
		metadataErr := w.metadata.problem("its metadata log", grace)
		cause := cmp.Or(metadataErr, probeErr)

		// Until it has to write its metadata log, its vote keeps the other brokers serving.
		w.s.control.checkVoteNeeded(w.voteNeeded.Store)
		holdsQuorum := metadataErr == nil && w.voteNeeded.Load()

		switch {
		case cause == nil || len(v.brokers) == 1:
			w.problem.Store(nil)
		case controlled >= grace && !holdsQuorum: // a quorum that has just returned may mean that this disk has too
			return cause
		default:
			// No broker can take over, as when all disks are full. This one stays reachable, so that
			// an operator can ask it what is wrong.
			w.setFailed(cause)
		}
	}
	return nil
}

// awaitRecovery waits until the disk has worked for the given delay and reconnect has
// succeeded. It returns false once ctx ends.
func (w *diskWatch) awaitRecovery(
	ctx context.Context, delay time.Duration, reconnect func() error,
) bool {
	var worked time.Duration
	for w.awaitCheck(ctx) {
		worked += diskCheckInterval
		if !w.metadata.works() || !w.probe.works() {
			worked = 0
		}
		if worked < delay {
			continue
		}

		err := reconnect()
		if err == nil {
			return true
		}
		w.setOffline(err)
		worked = 0
	}
	return false
}

// awaitCheck waits until the next check is due. It returns false once ctx ends.
func (w *diskWatch) awaitCheck(ctx context.Context) bool {
	if schedule.Sleep(ctx, diskCheckInterval) != nil {
		return false
	}

	w.metadata.advance(diskCheckInterval)
	w.probe.advance(diskCheckInterval)
	return true
}

// setFailed records the problem of a broker that stays online, and logs it once.
func (w *diskWatch) setFailed(cause error) {
	err := fmt.Errorf("broker %d %w", w.s.cfg.ID, cause)
	old := w.problem.Swap(&diskProblem{err: err})
	if old == nil {
		w.s.logger.Error("disk failed", "broker", w.s.cfg.ID, "error", err)
	}
}

// setOffline records why the broker is offline, and logs it unless it has just done so.
func (w *diskWatch) setOffline(cause error) {
	err := fmt.Errorf("broker %d is offline because it %w", w.s.cfg.ID, cause)
	old := w.problem.Swap(&diskProblem{err: err, offline: true})
	if old == nil || old.err.Error() != err.Error() {
		w.s.logger.Error("broker offline", "broker", w.s.cfg.ID, "error", err)
	}
}

// probeDisk writes a temporary file, to notice a bad disk while no metadata changes.
func (w *diskWatch) probeDisk() error {
	size := 1
	switch {
	case w.s.Offline() != nil:
		size = rejoinBytes
	case !w.s.cfg.Role.Stores() || len(w.s.view.Load().brokers) == 1:
		return nil
	}

	name := filepath.Join(w.s.cfg.Data, "probe"+vfs.TempSuffix)
	err := vfs.WriteNew(w.s.cfg.Log.FS, name, make([]byte, size))
	_ = w.s.cfg.Log.FS.Remove(name) // the next probe replaces a leftover file

	if disk.IsFull(err) || errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EROFS) {
		return err
	}
	return nil // other errors, such as a lack of file descriptors, say nothing about the disk
}
