package quorum

import (
	"maps"
	"time"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// A shrink is a move that only deletes replicas. Any other move copies the log, which verifies it.
// A shrink instead has each replica that it keeps hash its batches, as for a comparison of logs. A
// replica that finds corruption that way leaves the ISR, and is copied again before the move ends.

// verifyBatches is the number of batches in one request, which must end within RequestTimeout.
const verifyBatches = 256

// shrinkState is the active controller's progress with the replicas that shrinks keep.
type shrinkState struct {
	replicas map[keptReplica]*verification
	reading  map[replica.BrokerID]bool // a broker verifies one log at a time
}

func newShrinkState() shrinkState {
	return shrinkState{map[keptReplica]*verification{}, map[replica.BrokerID]bool{}}
}

// keptReplica names a replica in one shrink. Every change of a move begins a new leader epoch.
type keptReplica struct {
	partition controller.Partition
	epoch     int32
	broker    replica.BrokerID
}

// verification is the progress of reading one replica.
type verification struct {
	next    int64 // the records before this offset are intact
	passed  bool
	retryAt time.Time
}

// prune forgets the shrinks that have ended or changed.
func (s shrinkState) prune(image *metadata.Image) {
	maps.DeleteFunc(s.replicas, func(k keptReplica, _ *verification) bool {
		a, _ := image.Assignment(k.partition)
		return a.Target == nil || a.LeaderEpoch != k.epoch
	})
}

func isShrink(a replica.Assignment) bool {
	return len(a.Target) < len(a.Origin) && len(without(a.Target, a.Origin)) == 0
}

// verifyShrink reports whether the replicas that a shrink keeps are verified, and starts to read
// those that are not.
func (c *Controller) verifyShrink(p controller.Partition, a replica.Assignment) bool {
	s := c.active.shrinks
	passed := true
	for _, id := range a.Target {
		k := keptReplica{p, a.LeaderEpoch, id}
		v := s.replicas[k]
		if v == nil {
			v = &verification{}
			s.replicas[k] = v
		}

		passed = passed && v.passed
		if !v.passed && !s.reading[id] && !c.now.Before(v.retryAt) {
			c.verifyReplica(k, v)
		}
	}
	return passed
}

// verifyReplica reads a replica up to its present log end. After a failure, the next attempt
// continues where this one stopped.
func (c *Controller) verifyReplica(k keptReplica, v *verification) {
	s := c.active.shrinks
	finish := func(passed bool) {
		delete(s.reading, k.broker)
		v.passed = passed
		v.retryAt = c.now.Add(c.sessionTimeout() / 2)
	}

	s.reading[k.broker] = true
	c.askReport(k.broker, k.partition, func(log controller.ReportReply, ok bool) {
		if !ok || log.Err != "" || log.Repaired {
			finish(false)
			return
		}
		v.next = max(v.next, log.LogStartOffset)
		c.readBatches(k, v, log.LogEndOffset, finish)
	})
}

func (c *Controller) readBatches(k keptReplica, v *verification, end int64, done func(passed bool)) {
	if c.active == nil || c.active.shrinks.replicas[k] != v {
		done(false)
		return
	}
	if v.next >= end {
		done(true)
		return
	}

	request := func(id uint64) controller.Message {
		return controller.AskDigests{ID: id, Partition: k.partition, From: v.next, Max: verifyBatches}
	}
	c.sendRequest(k.broker, c.cfg.RequestTimeout, request, func(reply controller.Message, _ string) {
		r, ok := reply.(controller.DigestsReply)
		switch {
		case !ok || r.Err != "":
			done(false)
		case len(r.Digests) == 0: // compaction has removed the last batches
			done(true)
		default:
			v.next = r.Digests[len(r.Digests)-1].NextOffset
			c.readBatches(k, v, end, done)
		}
	})
}
