package service

import (
	"cmp"
	"math"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/node"
)

// delayedFetch is a fetch that may wait for data. Its state is accessed only on its own event loop; expire() and
// wake() may be called from any goroutine.
type delayedFetch struct {
	s    *Service
	q    Fetch
	done func([]Fetched)
	loop schedule.Serial

	timer        *schedule.Timer // fires after MaxWait
	expired      bool            // MaxWait has passed
	completed    bool            // the completion callback has been called
	results      []Fetched       // results so far
	cancels      []func()        // functions that unsubscribe from each partition's new-record notifications
	starvedSince time.Time       // when the fetch first failed to reserve memory, or zero
}

// expire completes the fetch with the data that is available.
func (f *delayedFetch) expire() { f.loop.Do(func() { f.expired = true; f.tryComplete() }) }

// wake schedules another attempt, because a partition has new records or memory may be available.
func (f *delayedFetch) wake() { f.loop.Do(f.tryComplete) }

// tryComplete reads the partitions, and then either completes the fetch or waits for memory or more records.
func (f *delayedFetch) tryComplete() {
	if f.completed {
		return
	}
	for _, cancel := range f.cancels {
		cancel()
	}
	f.cancels = nil
	ready, starved := f.readPartitions()
	switch {
	case starved && !ready && f.keepWaitingForMemory():
		f.s.after(memoryRetry, f.wake)
	case ready || starved || f.expired:
		f.completed = true
		f.s.timers.Stop(f.timer)
		f.reportMetrics()
		f.done(f.results)
	default:
		for i, q := range f.q.Partitions {
			next := f.results[i].Next
			// The unread records of a partition at its limit would wake the fetch at once. Only a new
			// leader or a deletion should.
			if n := len(f.results[i].Frames); n > 0 && n >= q.MaxBytes {
				next = math.MaxInt64
			}
			f.cancels = append(f.cancels, f.s.watch(q, next, f.wake))
		}
	}
}

// reportMetrics reports each partition's fetched record and byte counts to the Config.Read callback.
func (f *delayedFetch) reportMetrics() {
	if f.s.cfg.Read == nil {
		return
	}
	for i, q := range f.q.Partitions {
		// Leave single-record lookups, which set MaxBytes to 1, out of the metrics.
		if r := &f.results[i]; r.Err == nil && r.size() > 0 && q.MaxBytes > 1 {
			f.s.cfg.Read(q.Partition.Topic, r.Next-q.Offset, int64(r.size()))
		}
	}
}

// readPartitions reads each partition from where the previous attempt stopped, and appends the records to f.results.
// It need not reread, because records below the high watermark never change. It returns ready=true if the fetch has
// enough data or an error. It returns starved=true if records are available but no memory could be reserved for them.
func (f *delayedFetch) readPartitions() (ready, starved bool) {
	if f.results == nil {
		f.results = make([]Fetched, len(f.q.Partitions))
		for i, q := range f.q.Partitions {
			f.results[i] = Fetched{Partition: q.Partition, Next: q.Offset}
		}
	}
	total, full := 0, false
	for i := range f.results {
		total += f.results[i].size()
	}
	for i, q := range f.q.Partitions {
		was := &f.results[i]
		room := q.MaxBytes - len(was.Frames)
		if f.q.MaxBytes > 0 {
			room = min(room, f.q.MaxBytes-total)
		}
		if full || (room <= 0 && total > 0) {
			room = -1
		}
		q.Offset = was.Next
		if was.size() > 0 || f.q.MinBytes > q.InPlace {
			q.InPlace = 0 // disable zero-copy: this result may have to be concatenated with another read
		}
		r, noMemory := f.s.readReserved(q, room, f.q.Reserve, f.q.Release)
		starved = starved || noMemory
		if fault.Is[*node.OffsetNotAvailableError](r.Err) && !f.expired {
			r.Err = nil // the leader was just elected and its high watermark is not current yet; wait instead of failing
		}
		if total > 0 && f.q.MaxBytes > 0 && r.size() > 0 && total+r.size() > f.q.MaxBytes {
			r, full = f.discard(r, q.Offset), true // reading the other partitions would mostly find more batches to discard
		}
		total += r.size()
		switch {
		case r.Err != nil && len(was.Frames) > 0: // return the records already read; the client's next fetch will hit the error
			ready = true
			continue
		case r.Err != nil:
			ready = true
		case len(was.Frames) > 0:
			all := slices.Concat(was.Frames, r.Frames)
			was.Free()
			r.Free()
			r.Frames, r.Aborted = all, mergeAborted(was.Aborted, r.Aborted)
		}
		*was = r
	}
	full = full || (starved && total > 0) // waiting would only hold on to the memory
	ready = ready || full || total >= max(1, f.q.MinBytes) || (f.q.MaxBytes > 0 && total >= f.q.MaxBytes)
	return ready, starved && total == 0 && f.hasUnread()
}

// mergeAborted lists each transaction once, even if it overlaps both reads. librdkafka and franz-go
// remove one entry per abort marker, so a second entry would make them drop the producer's later,
// committed records.
func mergeAborted(a, b []commitlog.Transaction) []commitlog.Transaction {
	all := slices.Concat(a, b)
	slices.SortStableFunc(all, func(x, y commitlog.Transaction) int {
		return cmp.Compare(x.Last, y.Last)
	})
	return slices.CompactFunc(all, func(x, y commitlog.Transaction) bool { return x.Last == y.Last })
}

// discard frees the batches that were read from an offset, and returns the result without them.
func (f *delayedFetch) discard(r Fetched, offset int64) Fetched {
	if f.q.Reserve != nil {
		f.q.Release(int64(len(r.Frames)))
	}
	r.Free()
	return Fetched{Partition: r.Partition, PartitionState: r.PartitionState, Format: r.Format, Next: offset}
}

// hasUnread reports whether any partition has readable records that were not fetched.
func (f *delayedFetch) hasUnread() bool {
	for i := range f.results {
		r := &f.results[i]
		end := r.PartitionState.HighWatermark
		if f.q.Partitions[i].Committed {
			end = r.PartitionState.LastStableOffset
		}
		if r.Err == nil && r.Next < end {
			return true
		}
	}
	return false
}

// memoryRetry is the backoff after a fetch fails to reserve memory.
const memoryRetry = 10 * time.Millisecond

// keepWaitingForMemory reports whether a fetch that could not reserve memory should try again. After RequestTimeout it
// fails every partition and returns false.
func (f *delayedFetch) keepWaitingForMemory() bool {
	now := f.s.now()
	if f.starvedSince.IsZero() {
		f.starvedSince = now
	}
	if now.Sub(f.starvedSince) < f.s.cfg.RequestTimeout {
		return true
	}
	for i := range f.results {
		if f.results[i].Err == nil {
			f.results[i].Err = &failure.Error{Code: failure.Unavailable, Message: "timed out waiting for response memory; try again or fetch less data"}
		}
	}
	return false
}
