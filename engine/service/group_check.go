package service

import (
	"maps"
	"slices"
	"sync"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// rewindPatience is how long a suspect log waits for the coordinators before that is an error.
const rewindPatience = 10 * time.Second

// groupCheck implements node.GroupCheck. A coordinator visits all its groups for each request, so
// the logs that arrive during one request share the next.
type groupCheck struct {
	s *Service

	mu      sync.Mutex
	waiting map[Partition]coordinator.LogEnd
	since   time.Time // when the requests began, or last succeeded or were reported; zero while none is under way
}

// suspectRestoredLogs compares the sole replicas with the metadata. They must be open.
func (s *Service) suspectRestoredLogs(image *metadata.Image) {
	for _, p := range image.ReplicasOn(s.cfg.ID) {
		a, _ := image.Assignment(p)
		if len(a.Replicas) > 1 {
			continue
		}
		if a.Leader == replica.None {
			a.LeaderEpoch-- // the loss of the leader began an epoch of its own
		}
		s.node.SuspectIfOlder(p, a.LeaderEpoch, s.control.store.WasClosedCleanly())
	}
}

func (c *groupCheck) DefersFsync(p Partition) bool {
	image := c.s.control.machine.Image // until Open has published one
	if c.s.view.Load() != nil {
		image = c.s.Image
	}
	t := image().Topic(p.Topic)
	return c.s.cfg.Log.Sync != commitlog.SyncAlways || t != nil && t.EverDeferredFsync()
}

func (c *groupCheck) Rewind(p Partition, epoch int32, end int64) bool {
	if p.Topic == coordinator.GroupsTopic || c.s.Image().Topic(coordinator.GroupsTopic) == nil {
		return false
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting[p] = coordinator.LogEnd{Partition: p, End: end, LeaderEpoch: epoch}
	if c.since.IsZero() {
		c.since = c.s.now()
		c.s.afterUnlessClosed(0, c.request)
	}
	return true
}

// request asks for a rewind of the waiting logs, until none is left.
func (c *groupCheck) request() {
	ends := c.currentEnds()
	if len(ends) == 0 {
		return
	}

	c.s.groups.RewindAfterLoss(ends, func(err error) {
		if err != nil {
			c.logDelay(ends, err)
			c.s.afterUnlessClosed(coordinatorRetry, c.request)
			return
		}

		c.mu.Lock()
		c.since = c.s.now()
		for _, e := range ends {
			if c.waiting[e.Partition] == e {
				delete(c.waiting, e.Partition)
			}
		}
		c.mu.Unlock()

		for _, e := range ends {
			c.s.node.Rewound(e.Partition, e.LeaderEpoch)
		}
		c.request()
	})
}

// currentEnds returns the waiting logs that this broker is still to lead.
func (c *groupCheck) currentEnds() []coordinator.LogEnd {
	c.mu.Lock()
	defer c.mu.Unlock()

	image := c.s.Image()
	maps.DeleteFunc(c.waiting, func(p Partition, e coordinator.LogEnd) bool {
		a, exists := image.Assignment(p)
		return !exists || a.LeaderEpoch > e.LeaderEpoch
	})
	if len(c.waiting) == 0 {
		c.since = time.Time{}
	}
	return slices.SortedFunc(maps.Values(c.waiting), func(a, b coordinator.LogEnd) int {
		return a.Partition.Compare(b.Partition)
	})
}

func (c *groupCheck) logDelay(ends []coordinator.LogEnd, err error) {
	c.mu.Lock()
	overdue := c.s.now().Sub(c.since) >= rewindPatience
	if overdue {
		c.since = c.s.now()
	}
	c.mu.Unlock()

	if overdue {
		c.s.events.Error("partitions that may have lost records stay offline until their groups can be "+
			"rewound; give every partition of "+coordinator.GroupsTopic+" a leader",
			"partitions", len(ends), "first", ends[0].Partition, "error", err)
	}
}
