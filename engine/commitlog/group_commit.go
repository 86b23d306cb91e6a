package commitlog

import (
	"sync"
	"time"
)

// Committer implements group commit. Each round writes the queued appends of every log, makes them durable and
// acknowledges them. Before the next round it lingers briefly so that the same writers can join again.
//
// A caller that finds the committer idle runs the round itself, so a single writer pays for no goroutine handoff. If
// more appends arrive meanwhile, a background goroutine runs rounds until the queue is empty.
//
// Logs that share a Committer share its rounds and, if the file system has a vfs.Flusher, one flush per round. See
// "Durability" in the package comment.
type Committer struct {
	// syncTimeout is how long a group commit's fsyncs may take before the next group commit starts anyway. 0 means no
	// limit.
	syncTimeout time.Duration

	flush flushPolicy

	mu sync.Mutex
	// running is true while a goroutine is responsible for starting the next round. It clears the
	// flag only when dirty is empty, so no waiting append is left behind.
	running bool
	// dirty has the logs with queued appends. Invariant: a log is in it exactly if Log.enqueued is set.
	dirty []*Log
	lingerState
}

// NewCommitter returns a Committer in which each group commit waits for the previous one, however long its fsyncs
// take.
func NewCommitter() *Committer { return &Committer{} }

// NewCommitterWithTimeout returns a Committer with an fsync timeout, for the logs of one disk. If an fsync takes longer
// than timeout, the next group commit starts without that log, which rejoins when its fsync returns.
func NewCommitterWithTimeout(timeout time.Duration) *Committer {
	return &Committer{syncTimeout: timeout}
}

// enqueue adds l to the next group commit after an append of the given size. The caller must then call c.commit, which
// starts the group commit if none is running.
func (c *Committer) enqueue(l *Log, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addAppend(bytes)
	if !l.enqueued {
		l.enqueued = true
		c.dirty = append(c.dirty, l)
	}
}

// commit waits until the appends in group are committed. It starts a group commit if none is running.
func (c *Committer) commit(group *commitGroup) error {
	c.mu.Lock()
	if c.running || len(c.dirty) == 0 { // another goroutine is committing these appends, or is about to
		c.mu.Unlock()
		<-group.done
		return group.err
	}
	c.running = true
	c.mu.Unlock()
	logs := c.collectLogs()
	if c.syncTimeout > 0 && len(logs) > 1 {
		// Commit on another goroutine, so that the caller waits only for its own log's fsync.
		go func() {
			if c.runRound(logs) {
				c.runRounds()
			}
		}()
	} else if c.runRound(logs) && c.keepRunning() {
		go c.runRounds()
	}
	<-group.done
	return group.err
}

// runRounds runs group commits until the queue is empty. It also returns after a commit that exceeded syncTimeout,
// because another goroutine has taken over the loop by then.
func (c *Committer) runRounds() {
	for c.keepRunning() && c.runRound(c.collectLogs()) {
	}
}

// keepRunning reports whether any appends are queued. If none are, it marks the committer idle.
func (c *Committer) keepRunning() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = len(c.dirty) > 0
	return c.running
}

// collectLogs waits briefly for more appends and returns the logs to include in the next group commit.
func (c *Committer) collectLogs() []*Log {
	c.waitForWriters()
	c.mu.Lock()
	defer c.mu.Unlock()
	logs := c.dirty
	c.dirty, c.expected, c.ready = nil, 0, nil
	for _, l := range logs {
		l.enqueued = false
	}
	return logs
}

// runRound runs one group commit for the given logs, and reports whether the caller should run the next one. After a
// commit that exceeds syncTimeout it returns false, because a timer goroutine has already taken over.
func (c *Committer) runRound(logs []*Log) bool {
	// Write the logs sequentially, then sync them with one flush or with parallel fsyncs. A log that is busy, for example
	// with a truncation, commits on its own goroutine so that it does not delay the others.
	if len(logs) == 1 && c.syncTimeout == 0 {
		l := logs[0]
		if l.writeMu.TryLock() {
			l.endRound(l.beginRound(true), false)
		} else {
			go l.commitQueued()
		}
		return true
	}
	flusher := c.flush.chooseFlusher(logs)
	var rounds []logRound
	for _, l := range logs {
		if !l.writeMu.TryLock() {
			go l.commitQueued()
			continue
		}
		rounds = append(rounds, logRound{log: l, group: l.beginRound(flusher == nil)})
	}
	if rest := acknowledgeEarly(rounds); len(rest) < len(rounds) {
		rounds = rest
		if len(rest) < minFlushFiles {
			flusher = nil
		}
	}
	if c.syncTimeout == 0 {
		c.flush.finishRounds(rounds, flusher)
		return true
	}
	// Start the next group commit after syncTimeout, even if an fsync is still running. That commit skips the slow log,
	// which is still locked, so only that log's writers wait.
	next := time.AfterFunc(c.syncTimeout, c.runRounds)
	c.flush.finishRounds(rounds, flusher)
	return next.Stop()
}
