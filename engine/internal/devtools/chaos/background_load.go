package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/internal/schedule"
)

// backgroundLoad makes the cluster realistically large, with many topics, idle groups with committed offsets, and one large
// active group.
type backgroundLoad struct {
	topics, groups, members int

	client *kgo.Client
	admin  *kadm.Client
	stop   context.CancelFunc
	tasks  sync.WaitGroup

	mu   sync.Mutex
	read map[string]bool // record values that the active group's members have consumed
}

// backgroundPartitions is the number of partitions in each idle background topic.
const backgroundPartitions = 10

const backgroundTopic, backgroundGroup = "background", "background"

func backgroundName(i int) string { return fmt.Sprintf("background-%d", i) }

// start creates the background topics, commits offsets for the idle consumer groups, and starts the consumers of the
// active group.
func (c *backgroundLoad) start(ctx context.Context, t *cluster) error {
	k, err := kgo.NewClient(kgo.SeedBrokers(t.addresses(1)...), kgo.MetadataMinAge(100*time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	c.client, c.admin, c.read = k, kadm.NewClient(k), map[string]bool{}
	names := make([]string, c.topics)
	for i := range names {
		names[i] = backgroundName(i)
	}
	for partitions, names := range map[int][]string{backgroundPartitions: names, c.members + 1: {backgroundTopic}} {
		created, err := c.admin.CreateTopics(ctx, int32(partitions), -1, nil, names...)
		if err = errors.Join(err, created.Error()); err != nil {
			return fmt.Errorf("creating background topics: %w", err)
		}
	}
	if err := c.eachGroup(func(i int) error { return c.commit(ctx, i) }); err != nil {
		return fmt.Errorf("committing offsets of background groups: %w", err)
	}
	ctx, c.stop = context.WithCancel(ctx)
	for range c.members {
		m, err := kgo.NewClient(kgo.SeedBrokers(t.addresses(1)...), kgo.ConsumerGroup(backgroundGroup), kgo.ConsumeTopics(backgroundTopic),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		if err != nil {
			return err
		}
		c.tasks.Go(func() {
			defer m.Close()
			for ctx.Err() == nil {
				m.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
					c.mu.Lock()
					defer c.mu.Unlock()
					c.read[string(r.Value)] = true
				})
			}
		})
	}
	return nil
}

// commit commits the offset of the i-th idle consumer group. It retries until the group coordinator knows the newly
// created topic.
func (c *backgroundLoad) commit(ctx context.Context, i int) error {
	for deadline := time.Now().Add(recoveryTimeout); ; wait(ctx, 100*time.Millisecond) {
		err := c.admin.CommitAllOffsets(ctx, backgroundName(i), c.committed(i))
		if !errors.Is(err, kerr.UnknownTopicOrPartition) || time.Now().After(deadline) {
			return err
		}
	}
}

// committed returns the offsets that the i-th idle consumer group commits at startup.
func (c *backgroundLoad) committed(i int) kadm.Offsets {
	var o kadm.Offsets
	o.AddOffset(backgroundTopic, int32(i%(c.members+1)), int64(1000+i), -1)
	return o
}

// eachGroup calls fn concurrently for each idle consumer group, passing the group's index.
func (c *backgroundLoad) eachGroup(fn func(i int) error) error {
	return schedule.Each(c.groups, 16, fn)
}

// verify checks that the idle groups kept their offsets and that the active group consumes every partition.
func (c *backgroundLoad) verify(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	defer c.client.Close()
	defer c.tasks.Wait()
	defer c.stop()
	failed := c.eachGroup(func(i int) error {
		found, err := c.admin.FetchOffsets(ctx, backgroundName(i))
		if err != nil {
			return err
		}
		c.committed(i).Each(func(o kadm.Offset) {
			if f, ok := found.Lookup(o.Topic, o.Partition); !ok || f.At != o.At {
				err = fmt.Errorf("group %s committed offset %d, but OffsetFetch returns %d", backgroundName(i), o.At, f.At)
			}
		})
		return err
	})
	for p := range c.members + 1 {
		sent := c.client.ProduceSync(ctx, &kgo.Record{Topic: backgroundTopic, Partition: int32(p), Value: fmt.Append(nil, p)})
		if err := sent.FirstErr(); err != nil {
			return errors.Join(failed, err)
		}
	}
	count := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.read)
	}
	for count() <= c.members && ctx.Err() == nil {
		wait(ctx, 50*time.Millisecond)
	}
	fmt.Printf("background load of %d topics, %d groups and %d members: the members read %d of %d partitions\n",
		c.topics, c.groups, c.members, count(), c.members+1)
	if count() <= c.members {
		failed = errors.Join(failed, fmt.Errorf("consumer group %s read only %d of %d partitions before the timeout", backgroundGroup, count(), c.members+1))
	}
	return failed
}
