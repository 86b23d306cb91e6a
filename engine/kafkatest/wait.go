package kafkatest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"logbook/engine/internal/schedule"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// WaitForGroup waits until a consumer group has caught up: its committed offsets are past every record that the topics
// held when the call began. Without topics, it uses those in which the group has an assignment or a committed offset.
// After 30 seconds it fails the test, and names the partitions that lag.
//
// Transaction markers, aborted records, and records that retention or compaction has removed need no commit. The records
// of an open transaction count until it is aborted.
func (c *Cluster) WaitForGroup(group string, topics ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), helperTimeout)
	defer cancel()
	if err := c.WaitForGroupContext(ctx, group, topics...); err != nil {
		c.t.Fatal(err)
	}
}

// WaitForGroupContext is like WaitForGroup, but waits until ctx ends, and returns an error instead of failing the test.
// The error names the partitions that lag, and wraps the context's error.
func (c *Cluster) WaitForGroupContext(ctx context.Context, group string, topics ...string) error {
	w, closeClient, err := c.newGroupWait(group, topics)
	if err != nil {
		return err
	}
	defer closeClient()
	var behind []string
	for {
		found := w.check(ctx)
		if len(found) == 0 {
			return nil
		}
		if behind == nil || !hasEnded(ctx) { // a check that was cut short knows less than the one before it
			behind = found
		}
		if schedule.Sleep(ctx, 10*time.Millisecond) != nil {
			return fmt.Errorf("kafkatest: group %q has not caught up (%w): %s", group, ctx.Err(), strings.Join(behind, "; "))
		}
	}
}

// hasEnded also checks the deadline, because a connection can time out just before its context does.
func hasEnded(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || (ok && !time.Now().Before(deadline))
}

// groupWait is the state of one wait for a group.
type groupWait struct {
	c      *Cluster
	log    stream.Transport
	group  string
	topics []string
	ends   map[partitionID]int64 // the high watermark of each partition when it was first seen

	lagging []partitionID // at the last check
}

func (c *Cluster) newGroupWait(group string, topics []string) (w *groupWait, closeClient func(), err error) {
	if group == "" {
		return nil, nil, errors.New("kafkatest: cannot wait for a group without a name")
	}
	for _, name := range topics {
		if err := topic.CheckName("topic", name); err != nil {
			return nil, nil, fmt.Errorf("kafkatest: cannot wait for group %q: %w", group, err)
		}
	}
	if c.encrypted.Load() {
		return nil, nil, errEncrypted
	}
	log, err := c.dialClient()
	if err != nil {
		return nil, nil, fmt.Errorf("kafkatest: cannot wait for group %q: %w", group, err)
	}
	w = &groupWait{c: c, log: log.Transport(), group: group, topics: topics, ends: map[partitionID]int64{}}
	return w, func() { log.Close() }, nil
}

// partitionID tells a partition from that of a deleted topic with the same name.
type partitionID struct {
	stream.Partition
	topicEpoch int32
}

// topicEpoch returns the highest epoch that a running broker knows for a topic. It grows when the topic is recreated.
func (c *Cluster) topicEpoch(name string) (epoch int32) {
	for _, b := range c.brokers {
		if s := c.Server(b.id); s != nil {
			if t := s.Service().Image().Topic(name); t != nil {
				epoch = max(epoch, t.Epoch)
			}
		}
	}
	return epoch
}

// checkTimeout limits the requests for one partition, so that one without a leader does not hide the lag of the others.
const checkTimeout = 2 * time.Second

// check returns the reasons why the group has not caught up.
func (w *groupWait) check(ctx context.Context) (behind []string) {
	w.lagging = nil
	names, err := w.listTopics(ctx)
	if err != nil {
		return []string{err.Error()}
	}
	topics, err := w.log.Topics(ctx)
	if err != nil {
		return []string{"cannot list the topics: " + err.Error()}
	}
	committed, err := w.log.Committed(ctx, w.group)
	if err != nil {
		return []string{"cannot read its offsets: " + err.Error()}
	}
	for _, name := range names {
		i := slices.IndexFunc(topics, func(t stream.Topic) bool { return t.Name == name })
		if i < 0 {
			behind = append(behind, fmt.Sprintf("topic %s does not exist", name))
			continue
		}
		for id := range topics[i].Partitions {
			p := stream.Partition{Topic: name, ID: id}
			offset, ok := committed[p]
			if !ok {
				offset = -1
			}
			current := partitionID{p, w.c.topicEpoch(name)}
			if err := w.checkPartition(ctx, current, offset); err != nil {
				w.lagging = append(w.lagging, current)
				behind = append(behind, fmt.Sprintf("%v: %v", p, err))
			}
		}
	}
	return behind
}

func (w *groupWait) listTopics(ctx context.Context) ([]string, error) {
	names := slices.Clone(w.topics)
	if len(names) == 0 {
		g, err := w.log.DescribeGroup(ctx, w.group)
		if err != nil {
			return nil, fmt.Errorf("cannot describe it: %w", err)
		}
		for _, o := range g.Offsets {
			names = append(names, o.Partition.Topic)
		}
		for _, assigned := range g.Members {
			for _, p := range assigned {
				names = append(names, p.Topic)
			}
		}
	}
	if len(names) == 0 {
		return nil, errors.New("it has no assigned partitions and no committed offsets")
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// checkPartition returns an error that describes the lag, if there is any. committed is -1 if there is no commit.
func (w *groupWait) checkPartition(ctx context.Context, p partitionID, committed int64) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	start, startErr := w.log.Offset(ctx, p.Partition, stream.Earliest, time.Time{})
	highWatermark, endErr := w.log.Offset(ctx, p.Partition, stream.HighWatermark, time.Time{})
	if err := cmp.Or(startErr, endErr); err != nil {
		return fmt.Errorf("cannot look up its offsets: %w", err)
	}
	if committed > highWatermark {
		return fmt.Errorf("committed offset %d is beyond the end, %d", committed, highWatermark)
	}
	if _, seen := w.ends[p]; !seen {
		w.ends[p] = highWatermark
	}
	end := min(w.ends[p], highWatermark) // an unclean election can shorten the log
	position := fmt.Sprintf("committed offset %d, end %d", committed, end)
	if committed < 0 {
		position = fmt.Sprintf("no committed offset, end %d", end)
	}
	// The offsets alone cannot tell whether a record is left, so read on from the committed offset.
	for next := max(committed, start); next < end; {
		f, err := w.log.Fetch(ctx, stream.Fetch{Partition: p.Partition, Offset: next, MaxBytes: 64 << 10})
		switch {
		case err != nil:
			return fmt.Errorf("%s, cannot read offset %d: %w", position, next, err)
		case len(f.Records) > 0 && f.Records[0].Offset < end:
			return fmt.Errorf("%s, lag %d", position, end-max(committed, start))
		case f.NextOffset <= next:
			return fmt.Errorf("%s, blocked by an open transaction at offset %d", position, next)
		}
		next = f.NextOffset
	}
	return nil
}
