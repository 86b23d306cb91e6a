package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/client"
	"logbook/engine/stream"
)

const (
	topicName  = "audit"
	partitions = 3
	groupName  = "auditors"
	// maxInFlight limits the unacknowledged records per partition.
	maxInFlight = 100
)

// mainWorkload is the main workload: an idempotent producer writes consecutive numbers, and a group consumes them.
type mainWorkload struct {
	t        *cluster
	producer *kgo.Client
	stop     context.CancelFunc
	ctx      context.Context
	writers  sync.WaitGroup
	readers  sync.WaitGroup
	commits  *commitChecker // nil if commits are not checked

	mu         sync.Mutex
	sent       [partitions]int // number of acknowledged records in each partition; their values are 0, 1, 2, ...
	seen       [partitions]map[string]bool
	gap        [partitions]time.Duration // longest time without an acknowledgement
	recentGap  [partitions]time.Duration // longest time without an acknowledgement since the last call of takeLongestGap
	last       [partitions]time.Time     // time of each partition's latest acknowledgement
	violations []string
}

func newAudit(ctx context.Context, t *cluster, watched *commitChecker) (*mainWorkload, error) {
	if err := t.start(); err != nil {
		return nil, err
	}
	a := &mainWorkload{t: t, commits: watched}
	a.ctx, a.stop = context.WithCancel(ctx)
	var err error
	logger := kgo.BasicLogger(t.logs, kgo.LogLevelInfo, func() string { return time.Now().UTC().Format("15:04:05.000 ") })
	a.producer, err = kgo.NewClient(kgo.WithLogger(logger), kgo.SeedBrokers(t.addresses(1)...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return nil, err
	}
	first, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	// Write a first record to each partition. This auto-creates the topic and waits for the brokers to become ready.
	for p := range int32(partitions) {
		if err := a.producer.ProduceSync(first, &kgo.Record{Topic: topicName, Partition: p, Value: []byte("0")}).FirstErr(); err != nil {
			return nil, fmt.Errorf("the brokers did not become ready: %w", err)
		}
		a.sent[p], a.seen[p] = 1, map[string]bool{}
	}
	for p := range partitions {
		a.writers.Go(func() { a.write(int32(p)) })
	}
	a.readers.Go(a.read)
	return a, nil
}

// write writes numbers to a partition until it is told to stop.
func (a *mainWorkload) write(p int32) {
	slots := make(chan struct{}, maxInFlight)
	a.mu.Lock()
	a.last[p] = time.Now()
	a.mu.Unlock()
	for i := 1; a.ctx.Err() == nil; i++ {
		slots <- struct{}{}
		a.producer.Produce(context.Background(), &kgo.Record{Topic: topicName, Partition: p, Value: fmt.Append(nil, i)}, func(r *kgo.Record, err error) {
			defer func() { <-slots }()
			a.mu.Lock()
			defer a.mu.Unlock()
			if err != nil {
				a.violations = append(a.violations, fmt.Sprintf("a producer got a fatal error: %v", err))
				return
			}
			a.sent[p]++
			gap := time.Since(a.last[p])
			a.gap[p], a.recentGap[p], a.last[p] = max(a.gap[p], gap), max(a.recentGap[p], gap), time.Now()
		})
	}
	for range maxInFlight {
		slots <- struct{}{}
	}
}

// read consumes as a group member, and rejoins after errors.
func (a *mainWorkload) read() {
	for a.ctx.Err() == nil {
		if err := a.runMember(); err != nil && a.ctx.Err() == nil {
			wait(a.ctx, 200*time.Millisecond)
		}
	}
}

func (a *mainWorkload) runMember() error {
	c, err := client.New(client.Options{Brokers: a.t.addresses(0)})
	if err != nil {
		return err
	}
	defer c.Close()
	s := c.Stream()
	defer s.Close()
	m, err := s.JoinGroup(a.ctx, groupName, stream.MemberOptions{Topics: []string{topicName}, Reset: stream.ResetToEarliest})
	if err != nil {
		return err
	}
	defer m.Close()
	for a.ctx.Err() == nil {
		records, err := m.Fetch(a.ctx, 1000)
		if err != nil {
			return err
		}
		offsets := map[stream.Partition]int64{}
		a.mu.Lock()
		for _, r := range records {
			a.seen[r.Partition][string(r.Value)] = true
			offsets[stream.Partition{Topic: r.Topic, ID: r.Partition}] = r.Offset + 1
		}
		a.mu.Unlock()
		if err := m.Commit(a.ctx); err != nil {
			return err
		}
		a.commits.recordCommit(groupName, offsets)
	}
	return nil
}

func (a *mainWorkload) ackedCount() (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.sent {
		n += s
	}
	return n
}

// takeLongestGap returns the longest time that any partition went without an acknowledgement since the previous call,
// including ongoing gaps.
func (a *mainWorkload) takeLongestGap() (most time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for p := range a.recentGap {
		most = max(most, a.recentGap[p], time.Since(a.last[p]))
		a.recentGap[p] = 0
	}
	return most.Round(time.Millisecond)
}

func (a *mainWorkload) seenCount() (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.seen {
		n += len(s)
	}
	return n
}

// recoveryTimeout is the time allowed for clients to finish after the faults stop.
const recoveryTimeout = 60 * time.Second

// verify drains the clients, reads the whole topic, and returns any violations.
func (a *mainWorkload) verify(ctx context.Context) error {
	a.stop()
	done := make(chan struct{})
	go func() { a.writers.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(recoveryTimeout):
		return errors.New("violation: writes did not resume after the faults stopped")
	}
	a.readers.Wait()
	a.ctx, a.stop = context.WithCancel(ctx)
	a.readers.Go(a.read)
	total := a.ackedCount()
	log, err := a.readAll(ctx, total)
	if err != nil {
		return err
	}
	for deadline := time.Now().Add(recoveryTimeout); a.seenCount() < total && time.Now().Before(deadline); {
		wait(ctx, 100*time.Millisecond)
	}
	a.stop()
	a.readers.Wait()
	a.producer.Close()
	a.mu.Lock()
	defer a.mu.Unlock()
	for p := range partitions {
		for i, v := range log[p] {
			if v != fmt.Sprint(i) {
				a.violations = append(a.violations, fmt.Sprintf("partition %d has value %s, want %d: lost, duplicated or out of order", p, v, i))
				break
			}
		}
		if n := a.sent[p] - len(a.seen[p]); n > 0 {
			a.violations = append(a.violations, fmt.Sprintf("the group never received %d of %d records of partition %d", n, a.sent[p], p))
		}
		fmt.Printf("partition %d: %d acknowledged, %d in the log, %d consumed by the group; longest time without an acknowledgement %s\n",
			p, a.sent[p], len(log[p]), len(a.seen[p]), a.gap[p].Round(time.Millisecond))
	}
	if len(a.violations) > 0 {
		return fmt.Errorf("delivery guarantees were violated: %q", a.violations)
	}
	fmt.Println("no guarantee was violated")
	return nil
}

// readAll returns the values of all partitions.
func (a *mainWorkload) readAll(ctx context.Context, total int) (log [partitions][]string, err error) {
	r, err := kgo.NewClient(kgo.SeedBrokers(a.t.addresses(1)...), kgo.ConsumeTopics(topicName), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.DisableFetchSessions())
	if err != nil {
		return log, err
	}
	defer r.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*recoveryTimeout)
	defer cancel()
	for n := 0; n < total; {
		r.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			n++
			log[r.Partition] = append(log[r.Partition], string(r.Value))
		})
		if ctx.Err() != nil {
			return log, fmt.Errorf("violation: %d records were acknowledged, but only %d can be read", total, n)
		}
	}
	return log, nil
}
