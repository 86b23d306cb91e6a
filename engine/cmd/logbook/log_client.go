package main

import (
	"context"
	"errors"
	"maps"
	"slices"

	"logbook/engine/failure"
	"logbook/engine/internal/clients/browse"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// logClient has the topic and group operations that work on all three backends: Logbook brokers, a Kafka cluster and a
// local data directory.
type logClient interface {
	Stream() *stream.Client
	Metadata(ctx context.Context, topics ...string) (wire.MetadataReply, error)
	Topic(ctx context.Context, name string) (wire.Topic, error)
	CreateTopic(ctx context.Context, t wire.CreateTopic) (wire.Topic, error)
	AlterTopic(ctx context.Context, q wire.AlterTopic) error
	DeleteTopic(ctx context.Context, name string) error
	Groups(ctx context.Context) ([]string, error)
	Group(ctx context.Context, name string) (wire.DescribeGroupReply, error)
	DeleteGroup(ctx context.Context, name string) error
}

// streamLog runs topic and group commands against a local data directory or a Kafka cluster. It returns Logbook's own
// response types, so that --json output has the same fields for every backend. The leader and replica fields stay
// empty.
type streamLog struct{ *stream.Client }

func (l streamLog) Stream() *stream.Client { return stream.New(l.Transport()) }

func toWireTopic(t stream.Topic) wire.Topic {
	return wire.Topic{Name: t.Name, Partitioner: t.Partitioner, Replication: t.Replication, Settings: t.Settings, Partitions: make([]wire.Partition, t.Partitions)}
}

func (l streamLog) Metadata(ctx context.Context, names ...string) (wire.MetadataReply, error) {
	topics, err := l.Transport().Topics(ctx, names...)
	m := wire.MetadataReply{Topics: []wire.Topic{}}
	for _, t := range topics {
		m.Topics = append(m.Topics, toWireTopic(t))
	}
	return m, err
}

func (l streamLog) Topic(ctx context.Context, name string) (wire.Topic, error) {
	m, err := l.Metadata(ctx, name)
	if err != nil {
		return wire.Topic{}, err
	}
	return m.Topics[0], nil
}

func (l streamLog) CreateTopic(ctx context.Context, q wire.CreateTopic) (wire.Topic, error) {
	t, err := l.Transport().CreateTopic(ctx, stream.Topic{
		Name: q.Name, Partitions: q.Partitions, Replication: q.Replication, Partitioner: q.Partitioner, Settings: q.Settings,
	})
	if err != nil {
		return wire.Topic{}, err
	}
	return toWireTopic(t), nil
}

func (l streamLog) AlterTopic(ctx context.Context, q wire.AlterTopic) error {
	change := stream.TopicChange{Partitions: q.Partitions, Set: topic.Settings{}}
	for name, value := range q.Settings {
		if value == nil {
			change.Unset = append(change.Unset, name)
		} else {
			change.Set[name] = *value
		}
	}
	return l.Client.AlterTopic(ctx, q.Name, change)
}

func (l streamLog) Group(ctx context.Context, name string) (wire.DescribeGroupReply, error) {
	out := wire.DescribeGroupReply{Group: name, State: "Empty", Members: []wire.GroupMember{}, Offsets: []wire.GroupOffset{}}
	g, err := browse.DescribeGroup(ctx, l.Transport(), name)
	if hasCode(err, wire.BadRequest) {
		return out, nil // report a missing group as an empty group, as Logbook brokers do
	}
	out.State, out.Generation = g.State, g.Generation
	for _, id := range slices.Sorted(maps.Keys(g.Members)) {
		m := wire.GroupMember{Member: id, Partitions: []wire.TopicPartition{}}
		for _, p := range g.Members[id] {
			m.Partitions = append(m.Partitions, wire.TopicPartition{Topic: p.Topic, Partition: p.ID})
		}
		out.Members = append(out.Members, m)
	}
	for _, o := range g.Offsets {
		x := wire.GroupOffset{Topic: o.Partition.Topic, Partition: o.Partition.ID, Offset: o.Offset, HighWatermark: o.HighWatermark, Lag: o.Lag}
		if o.Offset < 0 {
			out.Uncommitted = append(out.Uncommitted, x)
		} else {
			out.Offsets = append(out.Offsets, x)
		}
	}
	return out, err
}

// hasCode reports whether err is a *wire.Error or *failure.Error with the given code.
func hasCode(err error, code failure.Code) bool {
	if e, ok := errors.AsType[*wire.Error](err); ok {
		return e.Code == code
	}
	e, ok := errors.AsType[*failure.Error](err)
	return ok && e.Code == code
}
