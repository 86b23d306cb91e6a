package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// Load configures a produce and consume workload for [Run]. The zero value runs for a minute.
type Load struct {
	Topic       string // topic to create; the default name includes the current time
	Partitions  int    // default 1
	Replication int    // replication factor; 0 selects the cluster's default
	Settings    topic.Settings
	Acks        stream.Acks
	Writers     int           // number of concurrent writers per partition; default 1
	Pause       time.Duration // delay between two records of one writer; default 20 ms
	For         time.Duration // how long the workload runs; default one minute
	// Well, if set, must make the cluster healthy again by ending any injected faults. Run calls it when the workload's
	// duration has elapsed, and then waits for writes to succeed.
	Well func()
}

func (l Load) withDefaults() Load {
	set := func(v *time.Duration, d time.Duration) {
		if *v == 0 {
			*v = d
		}
	}
	if l.Topic == "" {
		l.Topic = fmt.Sprint("logbook-check-", time.Now().UnixMilli())
	}
	l.Partitions = max(l.Partitions, 1)
	l.Writers = max(l.Writers, 1)
	set(&l.Pause, 20*time.Millisecond)
	set(&l.For, time.Minute)
	return l
}

// Result summarizes a run.
type Result struct {
	Topic        string
	Acknowledged int
	Unknown      int           // writes with an unknown outcome
	Longest      time.Duration // longest gap between acknowledgements in any partition
	Violations   []string      // broken guarantees, such as a lost record; only the first of each kind
}

// recoveryTimeout is the time allowed for writes to resume after the faults stop.
const recoveryTimeout = time.Minute

// Run produces to and consumes from a new topic, and checks the delivery guarantees. The Result lists any violations.
// The topic is kept for inspection.
//
// Run returns an error if it cannot create the topic, or cannot read it back at the end.
func Run(ctx context.Context, c *stream.Client, load Load) (Result, error) {
	load = load.withDefaults()
	result := Result{Topic: load.Topic}
	if _, err := c.Create(ctx, stream.Topic{Name: load.Topic, Partitions: load.Partitions, Replication: load.Replication, Settings: load.Settings}); err != nil {
		return result, err
	}
	var mu sync.Mutex
	kinds := map[string]bool{}
	report := func(violation string) {
		mu.Lock()
		defer mu.Unlock()
		if kind, _, _ := strings.Cut(violation, ":"); !kinds[kind] {
			kinds[kind] = true
			result.Violations = append(result.Violations, violation)
		}
	}
	r := &run{client: c.Transport(), load: load, began: time.Now(), stop: make(chan struct{})}
	for id := range load.Partitions {
		p := stream.Partition{Topic: load.Topic, ID: id}
		w := &partitionRun{run: r, p: p, history: NewHistory(p.String(), report)}
		w.history.Patience = time.Minute
		r.parts = append(r.parts, w)
		for i := range load.Writers {
			r.writers.Go(func() { w.write(ctx, i) })
		}
		r.readers.Go(func() { w.read(ctx) })
	}
	_ = schedule.Sleep(ctx, load.For)
	if load.Well != nil {
		load.Well()
	}
	healedAt := r.elapsed()
	for end := time.Now().Add(recoveryTimeout); ctx.Err() == nil && !r.allAckedSince(healedAt); time.Sleep(load.Pause) {
		if time.Now().After(end) {
			report(fmt.Sprintf("stuck: writes did not resume within %v after the faults stopped", recoveryTimeout))
			break
		}
	}
	close(r.stop)
	r.writers.Wait()
	r.readers.Wait()
	for _, w := range r.parts {
		finalLog, err := w.readAll(ctx)
		if err != nil {
			return result, errors.Join(fmt.Errorf("check: cannot read back partition %s to verify it: %w", w.p, err), ctx.Err())
		}
		w.history.Final(finalLog)
		n, _ := w.history.Acknowledgements()
		result.Acknowledged += n
		result.Unknown += w.unknown
		result.Longest = max(result.Longest, w.longest)
	}
	return result, nil
}

type run struct {
	client  stream.Transport
	load    Load
	began   time.Time
	stop    chan struct{}
	writers sync.WaitGroup
	readers sync.WaitGroup
	parts   []*partitionRun
}

func (r *run) elapsed() time.Duration { return time.Since(r.began) }

// sleep waits for the configured delay between records. It returns false if the workload should stop.
func (r *run) sleep(ctx context.Context) bool {
	select {
	case <-r.stop:
		return false
	case <-ctx.Done():
		return false
	case <-time.After(r.load.Pause):
		return true
	}
}

func (r *run) allAckedSince(t time.Duration) bool {
	return !slices.ContainsFunc(r.parts, func(w *partitionRun) bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		_, latest := w.history.Acknowledgements()
		return latest <= t
	})
}

// partitionRun runs the writers and the reader of one partition.
type partitionRun struct {
	*run
	p stream.Partition

	mu      sync.Mutex
	history *History
	unknown int
	longest time.Duration
}

func (w *partitionRun) write(ctx context.Context, writer int) {
	for i := 0; w.sleep(ctx); i++ {
		value := fmt.Sprintf("%d-%d", writer, i)
		w.mu.Lock()
		w.history.Called(writer, value, w.elapsed())
		w.mu.Unlock()
		at, err := w.client.Produce(ctx, w.p, w.load.Acks, []record.Record{{Value: []byte(value), Timestamp: time.Now()}})
		w.mu.Lock()
		if err == nil {
			_, before := w.history.Acknowledgements()
			w.longest = max(w.longest, w.elapsed()-before)
			w.history.Acknowledged(value, at.Offset, w.elapsed())
		} else { // the write may still have been stored
			w.history.Unknown(value)
			w.unknown++
		}
		w.mu.Unlock()
	}
}

func (w *partitionRun) read(ctx context.Context) {
	for next := int64(0); w.sleep(ctx); {
		from := w.elapsed()
		end, err := w.client.Offset(ctx, w.p, stream.Latest, time.Time{})
		if err != nil {
			continue
		}
		w.mu.Lock()
		w.history.End(0, end, from, w.elapsed())
		w.mu.Unlock()
		from = w.elapsed()
		if next >= end {
			continue
		}
		f, err := w.client.Fetch(ctx, stream.Fetch{Partition: w.p, Offset: next})
		if err != nil {
			continue
		}
		w.mu.Lock()
		for _, r := range f.Records {
			w.history.Read(0, "the log", r.Offset, string(r.Value), from, w.elapsed())
		}
		w.mu.Unlock()
		next = f.NextOffset
	}
}

// readAll returns the partition's values by offset.
func (w *partitionRun) readAll(ctx context.Context) (map[int64]string, error) {
	finalLog := map[int64]string{}
	end, err := w.client.Offset(ctx, w.p, stream.Latest, time.Time{})
	if err != nil {
		return nil, err
	}
	for f, err := range browse.NewReader(w.client.Fetch, w.p).Range(ctx, 0, end) {
		if err != nil {
			return nil, err
		}
		for _, r := range f.Records {
			finalLog[r.Offset] = string(r.Value)
		}
	}
	return finalLog, nil
}
