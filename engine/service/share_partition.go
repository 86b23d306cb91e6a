package service

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/internal/broker/share"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// Share groups (KIP-932). The group coordinator manages membership, and each partition leader tracks which member has
// acquired which records. The leader persists its state as the group's committed offset: the first unfinished record,
// with the delivery state of later records as metadata.

// shareManager holds the share group state of the partitions that this broker leads.
type shareManager struct {
	s          *Service
	mu         sync.Mutex
	partitions map[Partition]map[string]*sharePartition // keyed by partition, then by group name
}

type shareKey struct {
	group string
	p     Partition
}

// sharePartition is the state of one share group in one partition. Its methods run on its event loop.
type sharePartition struct {
	shareKey
	s     *Service
	topic topic.ID // used to detect that the topic was deleted and recreated
	loop  schedule.Serial

	state    *share.Partition // nil until loaded
	version  int64            // version of the persisted state, or -1 if there is none
	closeErr error            // non-nil once closed
	loading  bool
	ready    atomic.Bool // loading has finished
	waiting  []func(*sharePartition, error)
	watchers map[*shareFetch]bool // fetches waiting for records to be released
	storing  bool
	saving   []func(error) // callbacks waiting for the state write that is in flight
	unsaved  []func(error) // callbacks waiting for changes that the next state write will persist
	timer    *schedule.Timer
}

// withPartition runs f on a share partition's event loop, loading the share partition first if necessary. If fresh is
// true, an idle share partition is reloaded even if it is cached.
func (c *shareManager) withPartition(name string, p Partition, fresh bool, f func(*sharePartition, error)) {
	key := shareKey{name, p}
	c.mu.Lock()
	v := c.partitions[p][name]
	if v == nil {
		v = &sharePartition{shareKey: key, s: c.s, version: -1, watchers: map[*shareFetch]bool{}}
		v.loop.Run = c.s.runAsync
		if t := c.s.Image().Topic(p.Topic); t != nil {
			v.topic = t.ID
		}
		if c.partitions[p] == nil {
			c.partitions[p] = map[string]*sharePartition{}
		}
		c.partitions[p][name] = v
	}
	c.mu.Unlock()
	v.loop.Do(func() {
		if fresh && v.closeErr == nil && v.isIdle() {
			v.close(ErrSharedElsewhere)
		}
		switch {
		case errors.Is(v.closeErr, ErrSharedElsewhere):
			c.withPartition(name, p, false, f)
		case v.closeErr != nil:
			f(nil, v.closeErr)
		case v.ready.Load():
			f(v, nil)
		default:
			v.waiting = append(v.waiting, f)
			v.load()
		}
	})
}

// find returns the share partition, which may still be loading, or nil.
func (c *shareManager) find(name string, p Partition) *sharePartition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.partitions[p][name]
}

// ifLoaded runs f on the share partition's event loop if the partition is loaded.
func (c *shareManager) ifLoaded(name string, p Partition, f func(*sharePartition)) {
	if v := c.find(name, p); v != nil {
		v.loop.Do(func() {
			if v.closeErr == nil && v.ready.Load() {
				f(v)
			}
		})
	}
}

// isLoaded reports whether the share partition can be used without contacting the coordinator.
func (c *shareManager) isLoaded(name string, p Partition) bool {
	v := c.find(name, p)
	return v != nil && v.ready.Load()
}

func (c *shareManager) unwatch(f *shareFetch, p Partition) {
	c.ifLoaded(f.q.Group, p, func(v *sharePartition) { delete(v.watchers, f) })
}

// onAssignment closes the share state of p if this broker no longer leads it.
func (c *shareManager) onAssignment(p Partition, a replica.Assignment) {
	if a.Leader != c.s.cfg.ID {
		c.closePartitions(c.forPartition(p), &Error{
			Code: NotLeader, Leader: int32(a.Leader), LeaderEpoch: a.LeaderEpoch, Message: "another broker leads the partition",
		})
	}
}

// forPartition returns the state of every share group that reads p.
func (c *shareManager) forPartition(p Partition) []*sharePartition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.partitions[p]))
}

func (c *shareManager) closeMatching(match func(*sharePartition) bool, err error) {
	c.mu.Lock()
	var over []*sharePartition
	for _, of := range c.partitions {
		for _, v := range of {
			if match(v) {
				over = append(over, v)
			}
		}
	}
	c.mu.Unlock()
	c.closePartitions(over, err)
}

func (c *shareManager) closePartitions(views []*sharePartition, err error) {
	for _, v := range views {
		v.loop.Do(func() { v.close(err) })
	}
}

// isIdle reports whether there are no acquired records, waiting fetches or writes in flight.
func (v *sharePartition) isIdle() bool {
	return v.ready.Load() && !v.storing && len(v.watchers) == 0 && v.state.Due().IsZero()
}

// close discards the in-memory state and fails pending requests. The next request reloads the persisted state, and
// records that were acquired are redelivered.
func (v *sharePartition) close(err error) {
	if v.closeErr != nil {
		return
	}
	v.closeErr = err
	v.s.timers.Stop(v.timer)
	c := &v.s.shares
	c.mu.Lock()
	if of := c.partitions[v.p]; of[v.group] == v {
		delete(of, v.group)
		if len(of) == 0 {
			delete(c.partitions, v.p)
		}
	}
	c.mu.Unlock()
	waiting, unsaved := v.waiting, v.unsaved
	v.waiting, v.unsaved = nil, nil
	for _, f := range waiting {
		f(nil, err)
	}
	v.completeSave(err)
	for _, f := range unsaved {
		f(err)
	}
	v.wakeAll()
}

func (v *sharePartition) wakeAll() {
	for f := range v.watchers {
		f.wake()
	}
	clear(v.watchers)
}

func (v *sharePartition) options() share.Options {
	image := v.s.Image()
	return share.Options{
		Lock:       time.Duration(image.GroupNumber(v.group, metadata.ShareLock)) * time.Millisecond,
		Deliveries: int(image.GroupNumber(v.group, metadata.ShareDeliveries)),
		Window:     image.GroupNumber(v.group, metadata.ShareWindow),
	}
}

// load fetches the persisted state. If there is none, it persists the initial offset before any record is delivered.
func (v *sharePartition) load() {
	if v.loading {
		return
	}
	v.loading = true
	v.callCoordinator(ShareStateRequest{Group: v.group, Partition: v.p}, v.close, func(r ShareStateResponse) {
		var err error
		if r.Version >= 0 {
			if v.state, err = share.Restore(v.options(), r.State.Offset, []byte(r.State.Note.Deliveries)); err != nil {
				v.close(v.s.wrapError(err))
				return
			}
			v.version = r.Version
			v.onLoaded()
			return
		}
		start, err := v.initialOffset()
		if err != nil {
			v.close(v.s.wrapError(err))
			return
		}
		v.state = share.New(v.options(), start)
		v.save(func(err error) {
			if v.closeErr == nil {
				v.onLoaded()
			}
		})
	})
}

func (v *sharePartition) onLoaded() {
	v.ready.Store(true)
	waiting := v.waiting
	v.waiting = nil
	for _, f := range waiting {
		f(v, nil)
	}
}

// coordinatorRetry is the backoff between requests to an unavailable group coordinator.
const coordinatorRetry = 50 * time.Millisecond

// callCoordinator sends a request to the group coordinator and retries while the coordinator is unavailable. The
// response callback runs on the share partition's event loop; closing the share partition cancels it. If the retries
// outlast WriteTimeout, onTimeout is called once.
func (v *sharePartition) callCoordinator(q ShareStateRequest, onTimeout func(error), done func(ShareStateResponse)) {
	deadline := v.s.now().Add(v.s.cfg.WriteTimeout)
	var try func()
	try = func() {
		if v.closeErr != nil {
			return
		}
		v.s.hooks.SharedState(q, func(r ShareStateResponse, err error) {
			v.loop.Do(func() {
				switch {
				case v.closeErr != nil:
				case err == nil:
					done(r)
				case !isUnavailable(err):
					v.close(err)
				case v.s.isClosed():
					v.close(ErrClosed) // the service is closed, so a retry cannot be scheduled
				default:
					if onTimeout != nil && !v.s.now().Before(deadline) {
						onTimeout(err)
						onTimeout = nil
					}
					v.s.after(coordinatorRetry, func() { v.loop.Do(try) })
				}
			})
		})
	}
	try()
}

// isUnavailable reports whether a coordinator request should be retried.
func isUnavailable(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && (e.Code == Unavailable || e.Code == NotCoordinator || e.Code == NotLeader)
}

// initialOffset returns the start offset for a partition that the group has never read, according to share.auto.offset.reset.
func (v *sharePartition) initialOffset() (int64, error) {
	look, err := v.s.Look(v.p)
	if err != nil {
		return 0, err
	}
	set := v.s.Image().GroupSettings(v.group)
	if ago, ok := metadata.StartAgo(set); ok {
		return v.s.offsetAt(v.p, v.s.now().Add(-ago))
	}
	if set[metadata.ShareStart] == "earliest" {
		return look.LogStartOffset, nil
	}
	return look.HighWatermark, nil
}

// save persists the current state and calls done on the event loop. Changes made during a write are batched into the next write.
func (v *sharePartition) save(done func(error)) {
	v.unsaved = append(v.unsaved, done)
	if !v.storing {
		v.writeState()
	}
}

func (v *sharePartition) writeState() {
	text, err := v.state.MarshalText()
	if err != nil {
		v.close(v.s.wrapError(err))
		return
	}
	v.storing = true
	v.saving, v.unsaved = v.unsaved, nil
	next := max(v.version+1, v.s.now().UnixNano()) // use the clock, so that version numbers do not repeat if the group is deleted and recreated
	state := NotedOffset{Offset: v.state.Start(), Note: CommitNote{LeaderEpoch: -1, Version: next, Deliveries: string(text)}}
	v.callCoordinator(ShareStateRequest{Group: v.group, Partition: v.p, Was: v.version, Next: &state}, v.completeSave, func(ShareStateResponse) {
		v.version, v.storing = next, false
		v.completeSave(nil)
		if len(v.unsaved) > 0 {
			v.writeState()
		}
	})
}

// completeSave notifies the callers that are waiting for the current write of the delivery state. It runs when that
// write finishes or times out.
func (v *sharePartition) completeSave(err error) {
	saving := v.saving
	v.saving = nil
	for _, f := range saving {
		f(err)
	}
}

// scheduleLockExpiry sets the timer for the earliest acquisition lock timeout.
func (v *sharePartition) scheduleLockExpiry() {
	v.s.timers.Stop(v.timer)
	v.timer = nil
	if due := v.state.Due(); !due.IsZero() && v.closeErr == nil {
		v.timer = v.s.timers.Set(due, func() {
			v.loop.Do(func() {
				if v.closeErr == nil && v.state.Tick(v.s.now()) {
					v.onChange(func(error) {})
				} else if v.closeErr == nil {
					v.scheduleLockExpiry()
				}
			})
		})
	}
}

// onChange persists the state and wakes the waiting fetches.
func (v *sharePartition) onChange(done func(error)) {
	v.scheduleLockExpiry()
	v.wakeAll()
	v.save(done)
}

// Acknowledge accepts, releases or rejects records that a member of a share group has acquired.
//
// Errors: share.ErrNotAcquired, *share.AckError, ErrSharedElsewhere (the records will be delivered
// again), UnknownTopic, UnknownPartition, NotLeader, NotCoordinator, Unavailable.
func (s *Service) Acknowledge(name, member string, p Partition, acks []share.Ack, done func(error)) {
	if _, err := s.Look(p); err != nil {
		done(err)
		return
	}
	s.shares.withPartition(name, p, false, func(v *sharePartition, err error) {
		if err == nil {
			err = v.state.Acknowledge(s.now(), member, acks)
		}
		if err != nil && !errors.Is(err, share.ErrNotAcquired) {
			done(err)
			return
		}
		v.onChange(func(failed error) { done(cmp.Or(err, failed)) })
	})
}

// LeaveShared releases the records that a member has acquired in the given partitions.
func (s *Service) LeaveShared(name, member string, ps []Partition, done func()) {
	latch := schedule.NewLatch(len(ps) + 1)
	for _, p := range ps {
		if s.shares.find(name, p) == nil {
			latch.CountDown(done)
			continue
		}
		s.shares.withPartition(name, p, false, func(v *sharePartition, err error) {
			left := func(error) {
				if v != nil && v.closeErr == nil && v.isIdle() {
					v.close(ErrSharedElsewhere) // drop the idle in-memory state; the next request reloads it from the coordinator
				}
				latch.CountDown(done)
			}
			if err != nil || !v.state.Leave(member) {
				left(err)
				return
			}
			v.onChange(left)
		})
	}
	latch.CountDown(done)
}

// closeDeletedTopics closes the share partitions of deleted topics.
func (c *shareManager) closeDeletedTopics() {
	image := c.s.Image()
	c.closeMatching(func(v *sharePartition) bool {
		t := image.Topic(v.p.Topic)
		return t == nil || t.ID != v.topic
	}, ErrSharedElsewhere)
}
