package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/stream"
)

// commitChecker checks that a group's committed offsets never fall below an acknowledged commit.
type commitChecker struct {
	t     *cluster
	ctx   context.Context
	stop  context.CancelFunc
	tasks sync.WaitGroup

	mu          sync.Mutex
	acked       map[string]map[stream.Partition]int64 // highest acknowledged commits, by group
	count       int
	checks      int
	regressions []string
	longestGap  map[string]time.Duration // by group: the longest time without a commit
	last        map[string]time.Time
}

// kafkaGroup is the consumer group that reads the main workload's topic over the Kafka protocol.
const kafkaGroup = "auditors-kafka"

func newCommitChecker() *commitChecker {
	return &commitChecker{acked: map[string]map[stream.Partition]int64{}, longestGap: map[string]time.Duration{}, last: map[string]time.Time{}}
}

// start starts polling offsets, and runs a member of kafkaGroup.
func (c *commitChecker) start(ctx context.Context, t *cluster) {
	c.t = t
	c.ctx, c.stop = context.WithCancel(ctx)
	c.tasks.Go(c.pollOffsets)
	c.tasks.Go(func() {
		for c.ctx.Err() == nil {
			if c.runMember() != nil {
				wait(c.ctx, 200*time.Millisecond)
			}
		}
	})
}

// recordCommit records an acknowledged commit. It does nothing if c is nil.
func (c *commitChecker) recordCommit(group string, offsets map[stream.Partition]int64) {
	if c == nil || len(offsets) == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.acked[group] == nil {
		c.acked[group] = map[stream.Partition]int64{}
	} else {
		c.longestGap[group] = max(c.longestGap[group], time.Since(c.last[group]))
	}
	c.last[group] = time.Now()
	c.count++
	for p, offset := range offsets {
		c.acked[group][p] = max(c.acked[group][p], offset)
	}
}

// recordOngoingGaps counts the time since each group's last commit, which no later commit may end.
// Call it before the producers stop, since an idle group commits nothing.
func (c *commitChecker) recordOngoingGaps() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for group, longest := range c.longestGap {
		c.longestGap[group] = max(longest, time.Since(c.last[group]))
	}
}

// runMember consumes and commits with franz-go until an error occurs.
func (c *commitChecker) runMember() error {
	k, err := kgo.NewClient(kgo.SeedBrokers(c.t.addresses(1)...), kgo.ConsumerGroup(kafkaGroup), kgo.ConsumeTopics(topicName),
		kgo.DisableAutoCommit(), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer k.Close()
	for c.ctx.Err() == nil {
		fetches := k.PollRecords(c.ctx, 1000)
		if err := fetches.Err0(); err != nil {
			return err
		}
		offsets := map[stream.Partition]int64{}
		var last []*kgo.Record
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			if n := len(p.Records); n > 0 {
				last = append(last, p.Records[n-1])
				offsets[stream.Partition{Topic: p.Topic, ID: int(p.Partition)}] = p.Records[n-1].Offset + 1
			}
		})
		if err := k.CommitRecords(c.ctx, last...); err != nil {
			return err
		}
		c.recordCommit(kafkaGroup, offsets)
	}
	return nil
}

// pollOffsets checks the committed offsets periodically.
func (c *commitChecker) pollOffsets() {
	k, err := kgo.NewClient(kgo.SeedBrokers(c.t.addresses(1)...), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return
	}
	defer k.Close()
	admin := kadm.NewClient(k)
	for c.ctx.Err() == nil {
		wait(c.ctx, 100*time.Millisecond)
		for _, group := range []string{groupName, kafkaGroup} {
			c.checkGroup(admin, group)
		}
	}
}

// checkGroup compares a group's committed offsets with the commits acknowledged before the call.
func (c *commitChecker) checkGroup(admin *kadm.Client, group string) {
	c.mu.Lock()
	before := map[stream.Partition]int64{}
	maps.Copy(before, c.acked[group])
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
	defer cancel()
	found, err := admin.FetchOffsets(ctx, group)
	if err != nil || found.Error() != nil {
		return // skip this check while the group coordinator is unavailable
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checks++
	for p, offset := range before {
		if o, ok := found.Lookup(p.Topic, int32(p.ID)); !ok || o.At < offset {
			c.regressions = append(c.regressions, fmt.Sprintf("%s committed offset %d in %s, but the broker returns %d", group, offset, p, o.At))
		}
	}
}

// maxCommitGap is the longest that a group may go without a commit.
const maxCommitGap = 45 * time.Second

func (c *commitChecker) verify() error {
	c.stop()
	c.tasks.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	var held []string
	for _, group := range []string{groupName, kafkaGroup} {
		if quiet, began := c.longestGap[group]; !began || quiet > maxCommitGap {
			held = append(held, fmt.Sprintf("%s: %s without a commit", group, quiet))
		}
	}
	fmt.Printf("commits: %d acknowledged, %d checks, %d regressions; stuck groups: %d; longest time between commits: %v\n",
		c.count, c.checks, len(c.regressions), len(held), c.longestGap)
	if len(c.regressions)+len(held) > 0 {
		return fmt.Errorf("committed offsets moved backward, or a group stopped committing: %q", slices.Concat(c.regressions[:min(5, len(c.regressions))], held))
	}
	return nil
}
