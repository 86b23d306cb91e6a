package foreign

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

var _ stream.Transport = (*Directory)(nil)

// readOnlyError returns the error for every write operation.
func (d *Directory) readOnlyError() error {
	return &failure.Error{Code: failure.BadRequest, Message: fmt.Sprintf("%s is a %s directory, which is read-only; copy it with logbook copy", d.dir, d.kind)}
}

// Traits implements stream.Transport.
func (d *Directory) Traits() stream.Traits { return stream.Traits{CheckComplete: d.CheckComplete} }

// Topics implements stream.Transport. A topic with missing or unreadable partitions is listed, but requesting it by
// name fails.
func (d *Directory) Topics(_ context.Context, names ...string) ([]stream.Topic, error) {
	var out []stream.Topic
	if len(names) == 0 {
		for _, name := range slices.Sorted(maps.Keys(d.topics)) {
			out = append(out, d.topics[name].Topic)
		}
		return out, nil
	}
	for _, name := range names {
		t := d.topics[name]
		if t == nil {
			return nil, &failure.Error{Code: failure.UnknownTopic, Message: fmt.Sprintf("there is no topic %q in %s", name, d.dir)}
		}
		if t.missing != nil {
			return nil, &failure.Error{Code: failure.BadRequest, Message: t.missing.Error(), Err: t.missing}
		}
		out = append(out, t.Topic)
	}
	return out, nil
}

// TopicConfig implements stream.Transport. A directory does not hold its broker's defaults.
func (d *Directory) TopicConfig(ctx context.Context, name string) (stream.TopicConfig, error) {
	topics, err := d.Topics(ctx, name)
	if err != nil {
		return stream.TopicConfig{}, err
	}
	return stream.TopicConfig{Overrides: maps.Clone(topics[0].Settings)}, nil
}

// IdentifyTopic implements stream.Transport. The identity is zero, because no topic is recreated.
func (d *Directory) IdentifyTopic(ctx context.Context, name string) (stream.TopicIdentity, error) {
	_, err := d.Topics(ctx, name)
	return stream.TopicIdentity{}, err
}

// OldestTransaction implements stream.Transport. It names no transaction.
func (d *Directory) OldestTransaction(_ context.Context, p stream.Partition) (*stream.OpenTransaction, error) {
	_, err := d.log(p)
	return nil, err
}

func (d *Directory) log(p stream.Partition) (partitionLog, error) {
	ts, err := d.Topics(context.Background(), p.Topic)
	if err != nil {
		return nil, err
	}
	if p.ID < 0 || p.ID >= ts[0].Partitions {
		return nil, &failure.Error{Code: failure.UnknownPartition, Message: fmt.Sprintf("topic %q has no partition %d", p.Topic, p.ID)}
	}
	return d.topics[p.Topic].logs[p.ID], nil
}

// Fetch implements stream.Transport. It ignores MaxWait, because the log never grows.
func (d *Directory) Fetch(_ context.Context, q stream.Fetch) (stream.Fetched, error) {
	l, err := d.log(q.Partition)
	if err != nil {
		return stream.Fetched{}, err
	}
	start, end := l.bounds()
	if q.Offset < start || q.Offset > end {
		return stream.Fetched{}, &failure.Error{
			Code: failure.OutOfRange, Message: fmt.Sprintf("offset %d of %s is outside the range %d to %d", q.Offset, q.Partition, start, end),
			LogStartOffset: start, LogEndOffset: end,
		}
	}
	maxBytes := q.MaxBytes
	if maxBytes <= 0 {
		maxBytes = 1 << 20
	}
	out := stream.Fetched{NextOffset: q.Offset, HighWatermark: end, LogStartOffset: start}
	if q.Offset < end {
		if out.Records, out.NextOffset, err = l.read(q.Offset, maxBytes); err != nil {
			return stream.Fetched{}, &failure.Error{Code: failure.Damaged, Message: err.Error(), Err: err}
		}
	}
	if k, ok := l.(*kafkaLog); ok && len(out.Records) > 0 {
		out.Compression, err = k.compressionAt(out.Records[len(out.Records)/2].Offset)
	}
	return out, err
}

// Offset implements stream.Transport.
func (d *Directory) Offset(_ context.Context, p stream.Partition, where stream.Where, at time.Time) (int64, error) {
	l, err := d.log(p)
	if err != nil {
		return 0, err
	}
	start, end := l.bounds()
	switch where {
	case stream.Earliest:
		return start, nil
	case stream.HighWatermark:
		if k, ok := l.(*kafkaLog); ok {
			return max(end, k.EndOffset()), nil
		}
	case stream.AtTime:
		return l.offsetAt(at)
	}
	return end, nil
}

// Groups implements stream.Transport. It lists the consumers that have committed offsets. It
// fails if a Kafka directory has only some of them.
func (d *Directory) Groups(context.Context) ([]string, error) {
	if d.groupsErr != nil {
		return nil, d.groupsErr
	}
	return slices.Sorted(maps.Keys(d.groups)), nil
}

// ShareGroups implements stream.Transport. Only a Kafka directory has any, and Groups omits them.
func (d *Directory) ShareGroups(context.Context) ([]string, error) {
	if d.kafka == nil {
		return nil, nil
	}
	groups, err := d.shares()
	return slices.Sorted(maps.Keys(groups)), err
}

// ShareOffsets implements stream.Transport.
func (d *Directory) ShareOffsets(_ context.Context, group string) (map[stream.Partition]int64, error) {
	if d.kafka == nil {
		return nil, nil
	}
	groups, err := d.shares()
	return maps.Clone(groups[group]), err
}

// GroupSettings implements stream.Transport. Only a Kafka directory has any, in its metadata log.
func (d *Directory) GroupSettings(context.Context) (map[string]topic.Settings, error) {
	if d.kafka == nil {
		return nil, nil
	}
	if !d.kafka.HasMetadata() {
		message := fmt.Sprintf("%s has no KRaft metadata log, which holds the settings of groups", d.dir)
		return nil, &failure.Error{Code: failure.BadRequest, Message: message}
	}
	return d.kafka.GroupSettings(), nil
}

// SetGroupSettings implements stream.Transport.
func (d *Directory) SetGroupSettings(context.Context, string, topic.Settings) error {
	return d.readOnlyError()
}

// Committed implements stream.Transport.
func (d *Directory) Committed(_ context.Context, group string) (map[stream.Partition]int64, error) {
	if d.groupsErr != nil {
		return nil, d.groupsErr
	}
	return maps.Clone(d.groups[group]), nil
}

// StableOffsets implements stream.Transport. It returns the same offsets as Committed and does not wait for pending
// transactional commits, because the offsets are read only once, by Open.
func (d *Directory) StableOffsets(ctx context.Context, group string, _ []stream.Partition) (map[stream.Partition]int64, error) {
	return d.Committed(ctx, group)
}

// BeginProducer implements stream.Transport.
func (d *Directory) BeginProducer(context.Context, stream.ProducerID, time.Duration) (stream.ProducerID, error) {
	return stream.ProducerID{}, d.readOnlyError()
}

// AddToTransaction implements stream.Transport.
func (d *Directory) AddToTransaction(context.Context, stream.ProducerID, []stream.Partition, string) error {
	return d.readOnlyError()
}

// ProduceInTransaction implements stream.Transport.
func (d *Directory) ProduceInTransaction(context.Context, stream.ProducerID, stream.Partition, []byte) error {
	return d.readOnlyError()
}

// CommitInTransaction implements stream.Transport.
func (d *Directory) CommitInTransaction(context.Context, stream.ProducerID, string, stream.Membership, stream.Positions) error {
	return d.readOnlyError()
}

// EndTransaction implements stream.Transport.
func (d *Directory) EndTransaction(context.Context, stream.ProducerID, bool) (stream.ProducerID, error) {
	return stream.ProducerID{}, d.readOnlyError()
}

// DescribeGroup implements stream.Transport.
func (d *Directory) DescribeGroup(ctx context.Context, name string) (stream.Group, error) {
	offsets, ok := d.groups[name]
	if !ok {
		return stream.Group{}, &failure.Error{Code: failure.BadRequest, Message: fmt.Sprintf("there is no group %q in %s", name, d.dir)}
	}
	out := stream.Group{Name: name, State: "Empty", Members: map[string][]stream.Partition{}}
	for p, offset := range offsets {
		g := stream.GroupOffset{Partition: p, Offset: offset, HighWatermark: -1, Lag: -1}
		if end, err := d.Offset(ctx, p, stream.HighWatermark, time.Time{}); err == nil {
			g.HighWatermark, g.Lag = end, end-offset
		}
		out.Offsets = append(out.Offsets, g)
	}
	slices.SortFunc(out.Offsets, func(a, b stream.GroupOffset) int { return a.Partition.Compare(b.Partition) })
	return out, nil
}

// CreateTopic implements stream.Transport. Like all write operations, it fails.
func (d *Directory) CreateTopic(context.Context, stream.Topic) (stream.Topic, error) {
	return stream.Topic{}, d.readOnlyError()
}

// Produce implements stream.Transport.
func (d *Directory) Produce(context.Context, stream.Partition, stream.Acks, []record.Record) (stream.Appended, error) {
	return stream.Appended{}, d.readOnlyError()
}

// DeleteRecords implements stream.Transport.
func (d *Directory) DeleteRecords(context.Context, stream.Partition, int64) (int64, error) {
	return 0, d.readOnlyError()
}

// Join implements stream.Transport.
func (d *Directory) Join(context.Context, string, stream.Join) (stream.Joined, error) {
	return stream.Joined{}, d.readOnlyError()
}

// Sync implements stream.Transport.
func (d *Directory) Sync(context.Context, string, stream.Membership) ([]stream.Partition, error) {
	return nil, d.readOnlyError()
}

// Heartbeat implements stream.Transport.
func (d *Directory) Heartbeat(context.Context, string, stream.Membership) error {
	return d.readOnlyError()
}

// Leave implements stream.Transport.
func (d *Directory) Leave(context.Context, string, stream.Membership) error { return d.readOnlyError() }

// Commit implements stream.Transport.
func (d *Directory) Commit(context.Context, string, stream.Membership, stream.Positions) error {
	return d.readOnlyError()
}

// SetOffsets implements stream.Transport.
func (d *Directory) SetOffsets(context.Context, string, map[stream.Partition]int64, bool) error {
	return d.readOnlyError()
}

// SetShareOffsets implements stream.Transport.
func (d *Directory) SetShareOffsets(context.Context, string, map[stream.Partition]int64) error {
	return d.readOnlyError()
}

// DeleteOffsets implements stream.Transport.
func (d *Directory) DeleteOffsets(context.Context, string, string) error {
	return d.readOnlyError()
}

// DeleteGroup implements stream.Transport.
func (d *Directory) DeleteGroup(context.Context, string) error {
	return d.readOnlyError()
}

// AlterTopic implements stream.Transport.
func (d *Directory) AlterTopic(context.Context, string, stream.TopicChange) error {
	return d.readOnlyError()
}

// DeleteTopic implements stream.Transport.
func (d *Directory) DeleteTopic(context.Context, string) error {
	return d.readOnlyError()
}

// ReleaseMember implements stream.Transport.
func (*Directory) ReleaseMember(_, _ string) {}
