package commitlog

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/record"
)

// Unsynced limits how much a log may acknowledge before an fsync, like Kafka's flush.messages and flush.ms. A power
// failure can lose that much from the end of the log. The zero value fsyncs every append before acknowledging it.
type Unsynced struct {
	Records int64         // an append waits for an fsync once this many records are unsynced
	Age     time.Duration // a background fsync starts when an unsynced append is this old
}

// NoLimit disables the Records or Age limit of Unsynced.
const NoLimit = math.MaxInt64

// A background fsync also starts every backgroundSyncBytes, regardless of Unsynced, to bound the recovery scan after a
// crash. In a nearly full segment it starts every nearlyFullSyncBytes, to shorten the fsync that blocks appends during
// the roll.
const (
	backgroundSyncBytes = 128 << 20
	nearlyFullBytes     = 64 << 20 // remaining space below which a segment is nearly full
	nearlyFullSyncBytes = 16 << 20
)

// backgroundSync tracks fsyncs that run after the acknowledgment. Log.writeMu guards all fields except err and
// unlimited.
type backgroundSync struct {
	synced      int64         // offsets below this are durable
	truncations int64         // value of Log.truncations when synced was set; a mismatch means that synced is stale
	position    int64         // byte position in the active segment up to which the latest fsync was requested
	timer       stopper       // starts an fsync after Unsynced.Age or Options.SyncEvery; nil if not armed
	timerDelay  time.Duration // the delay with which timer was armed

	// unlimited is true if Unsynced.Records was NoLimit in the last commit. It only selects who commits the next
	// appends: that commit reads the limits again.
	unlimited atomic.Bool

	running bool // a background fsync is in flight
	rerun   bool // another fsync became due while one was in flight
	// mu is held for the duration of a background fsync, and guards err.
	mu  sync.Mutex
	err error // result of the last background fsync, kept because the kernel reports a failure only once
}

// canDeferSync reports whether frames may be acknowledged before they are fsynced. l.writeMu must be held.
func (l *Log) canDeferSync(frames []frameRef) bool {
	if l.opt.Unsynced == nil || l.opt.Sync != SyncAlways || l.format != record.V2 {
		return false
	}
	u := l.opt.Unsynced()
	l.sync.background.unlimited.Store(u.Age > 0 && u.Records == NoLimit)
	return u.Age > 0 && l.unsyncedRecords() < u.Records && !endsTransaction(frames)
}

// endsTransaction reports whether frames include a transaction marker. A marker always waits for an fsync, because
// losing it would leave the transaction open forever.
func endsTransaction(frames []frameRef) bool {
	return slices.ContainsFunc(frames, func(f frameRef) bool { return f.txn != nil && f.txn.kind != txnBegin })
}

// unsyncedRecords returns an upper bound on the number of records that await an fsync. l.writeMu must be held.
func (l *Log) unsyncedRecords() int64 {
	b := &l.sync.background
	if b.truncations != l.truncations {
		b.truncations, b.synced, b.position = l.truncations, 0, 0
	}
	return l.active.end - b.synced
}

// scheduleSync arranges a background fsync for appends that are acknowledged before they are durable. l.writeMu must
// be held.
func (l *Log) scheduleSync(maxDelay time.Duration) {
	b := &l.sync.background
	if b.timer != nil && maxDelay < b.timerDelay {
		b.stopTimer() // flush.ms was lowered, and the earlier records may already be overdue
		b.timer, b.timerDelay = l.afterFunc(0, l.syncInBackground), 0
	} else if maxDelay < NoLimit && b.timer == nil {
		b.timer, b.timerDelay = l.afterFunc(maxDelay, l.syncInBackground), maxDelay
	}
	grown, left := l.active.size-b.position, l.segmentBytes.Load()-l.active.size
	if grown >= backgroundSyncBytes || grown >= nearlyFullSyncBytes && left < nearlyFullBytes {
		b.position = l.active.size
		go l.syncInBackground()
	}
}

type stopper interface{ Stop() bool }

func (b *backgroundSync) stopTimer() {
	if b.timer != nil {
		b.timer.Stop()
		b.timer = nil
	}
}

func (l *Log) afterFunc(d time.Duration, f func()) stopper {
	if l.opt.AfterFunc != nil {
		return l.opt.AfterFunc(d, f)
	}
	return time.AfterFunc(d, f)
}

// syncInBackground fsyncs everything written so far without blocking appends.
func (l *Log) syncInBackground() {
	l.writeMu.Lock()
	b, s := &l.sync.background, l.active
	b.stopTimer()
	size, end := s.size, s.end
	if b.running || l.unsyncedRecords() <= 0 || l.Usable() != nil {
		b.rerun = b.running
		l.writeMu.Unlock()
		return
	}
	b.running, b.position = true, size
	var x *index
	if size-l.sync.indexSavedAt >= max(l.opt.CheckpointBytes, size/8) {
		x = s.snapshotIndex()
	}
	b.mu.Lock() // taken before writeMu is released, so that a roll, truncation or Close waits for this fsync
	l.writeMu.Unlock()
	err := s.file.Sync()
	b.err = err
	if err == nil && x != nil {
		l.saveIndex(s, x)
	}
	b.mu.Unlock()

	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	b.running = false
	if b.rerun {
		b.rerun = false
		go l.syncInBackground()
	}
	if err == nil && l.active == s && l.Usable() == nil && end > b.synced {
		l.stats.syncs.Add(1)
		b.synced = end
		if x != nil {
			l.sync.indexSavedAt = size
		}
		mark := syncMark{segment: s.base, position: size, next: end, unsyncedTail: l.allowsUnsyncedTail()}
		err = l.sync.mark.write(mark, x != nil && l.opt.Sync == SyncInterval)
	}
	if err != nil {
		l.poison(err)
	}
}

// snapshotIndex returns a copy of the index that later appends do not affect.
func (s *segment) snapshotIndex() *index {
	s.mu.RLock()
	defer s.mu.RUnlock()
	x := *s.index
	return &x
}

// wait waits for any background fsync and returns its error. Log.writeMu must be held, so that no new one starts.
func (b *backgroundSync) wait() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

func (l *Log) sealActive() error {
	if err := l.sync.background.wait(); err != nil {
		return err
	}
	if err := l.active.seal(); err != nil {
		return err
	}
	l.saveIndex(l.active, l.active.index)
	return nil
}

// markAllSynced records that the whole log is durable. l.writeMu must be held.
func (l *Log) markAllSynced() {
	b := &l.sync.background
	b.synced, b.truncations, b.position = l.active.end, l.truncations, l.active.size
}

// acknowledgeEarly acknowledges the appends of each log whose Options.Unsynced allows the fsync to be deferred. It
// returns the remaining logs, whose appends must wait for an fsync.
func acknowledgeEarly(rounds []logRound) []logRound {
	return slices.DeleteFunc(rounds, func(b logRound) bool {
		early := b.group.err == nil && len(b.group.frames) > 0 && b.log.canDeferSync(b.group.frames)
		if early {
			b.log.endRound(b.group, false)
		}
		return early
	})
}
