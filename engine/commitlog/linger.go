package commitlog

import (
	"runtime"
	"time"
)

// lingerState tracks how many appends the next group commit round should wait for. Committer.mu guards it.
type lingerState struct {
	queued     int           // number of appends waiting for the next group commit
	bytes      int           // total size of the queued appends
	expected   int           // number of queued appends at which the next group commit stops waiting
	ready      chan struct{} // closed when enough appends are queued; nil unless a group commit is waiting for them
	roundStart time.Time     // start of the current group commit
	avgRound   time.Duration // moving average of the duration of a group commit
}

// maxLingerBytes is the queue size at which a group commit stops waiting for more appends. Writing this much takes
// longer than the fsync that waiting might save.
const maxLingerBytes = 256 << 10

// maxYields limits busy-waiting for more appends. After this many runtime.Gosched calls in a row without a new append,
// the group commit sleeps instead.
const maxYields = 16

// waitForWriters briefly delays a group commit, so that the writers released by the previous commit can join it.
// Otherwise writers would split into two alternating groups, and each fsync would cover only half of them. A lone
// writer is never delayed.
func (c *Committer) waitForWriters() {
	idle, last := 0, 0
	for idle <= maxYields {
		c.mu.Lock()
		queued, complete := c.queued, c.isReady()
		c.mu.Unlock()
		if complete {
			return
		}
		idle++
		if queued > last {
			idle, last = 0, queued
		}
		runtime.Gosched()
	}
	// Gosched does not run goroutines that are queued on other processors, so give those writers time to append by
	// sleeping for at most a quarter of the average commit duration.
	c.mu.Lock()
	timeout := min(c.avgRound/4, maxSleep)
	if c.isReady() || timeout < minSleep {
		c.mu.Unlock()
		return
	}
	ready := make(chan struct{})
	c.ready = ready
	c.mu.Unlock()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-ready:
	case <-timer.C:
	}
}

// Bounds on how long a group commit sleeps while it waits for more appends. Timers are too coarse for less than
// minSleep.
const (
	minSleep = 10 * time.Microsecond
	maxSleep = 500 * time.Microsecond
)

// isReady reports whether the next group commit should start: all expected appends, or enough bytes, are queued.
func (g *lingerState) isReady() bool { return g.queued >= g.expected || g.bytes >= maxLingerBytes }

// addAppend counts a queued append and wakes the waiting group commit if enough appends have now arrived.
func (g *lingerState) addAppend(bytes int) {
	g.bytes += bytes
	g.queued++
	if g.ready != nil && g.isReady() {
		close(g.ready)
		g.ready = nil
	}
}

// recordDequeued subtracts the appends that a group commit has taken from one log from the queue totals. They include
// any appends that arrived after collectLogs returned.
func (c *Committer) recordDequeued(group *commitGroup) {
	if group.alone {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queued -= group.appends
	c.bytes -= group.bytes
	if group.appends > 1 {
		c.roundStart = time.Now()
	}
}

// recordCommitted updates the average commit duration and the number of appends that the next group commit waits for.
// It assumes that each writer in this commit will append again.
func (c *Committer) recordCommitted(group *commitGroup) {
	if group.alone {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expected = max(c.expected, c.queued) + group.appends
	if group.appends > 1 {
		c.avgRound = (7*c.avgRound + time.Since(c.roundStart)) / 8
	}
}
