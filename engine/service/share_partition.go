package service

import (
	"errors"
	"sync/atomic"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/share"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/topic"
)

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
	v.callCoordinator(coordinator.ShareStateRequest{Group: v.group, Partition: v.p}, v.close, func(r coordinator.ShareStateResponse) {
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
func (v *sharePartition) callCoordinator(q coordinator.ShareStateRequest, onTimeout func(error), done func(coordinator.ShareStateResponse)) {
	deadline := v.s.now().Add(v.s.cfg.WriteTimeout)
	var try func()
	try = func() {
		if v.closeErr != nil {
			return
		}
		v.s.groups.SharedState(q, func(r coordinator.ShareStateResponse, err error) {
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
	e, ok := errors.AsType[*failure.Error](err)
	return ok && (e.Code == failure.Unavailable || e.Code == failure.NotCoordinator || e.Code == failure.NotLeader)
}

// initialOffset returns the start offset for a partition that the group has never read, according to share.auto.offset.reset.
func (v *sharePartition) initialOffset() (int64, error) {
	look, err := v.s.PartitionState(v.p)
	if err != nil {
		return 0, err
	}
	set := v.s.Image().GroupSettings(v.group)
	if ago, ok := metadata.StartAgo(set); ok {
		return v.s.node.OffsetForTime(v.p, record.Nanos(v.s.now().Add(-ago)))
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
	state := coordinator.OffsetAndMetadata{Offset: v.state.Start(), Note: coordinator.OffsetMetadata{LeaderEpoch: -1, Version: next, Deliveries: string(text)}}
	q := coordinator.ShareStateRequest{Group: v.group, Partition: v.p, Was: v.version, Next: &state}
	v.callCoordinator(q, v.completeSave, func(coordinator.ShareStateResponse) {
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
