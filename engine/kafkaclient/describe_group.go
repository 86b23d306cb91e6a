package kafkaclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/schedule"
	"logbook/engine/stream"
)

// groupStates maps Kafka's group states to those of stream.Group.
var groupStates = map[string]string{
	"PreparingRebalance": "Preparing", "CompletingRebalance": "Preparing", "Assigning": "Preparing", "Reconciling": "Preparing", "Dead": "Empty", "": "Empty",
}

// describedGroup is a group of any type.
type describedGroup struct {
	state   string // Kafka's name for the state; empty if the group does not exist
	epoch   int32
	members map[string][]stream.Partition
	// startOffsets are a share group's positions, which OffsetFetch does not return. They are nil for other types.
	startOffsets map[stream.Partition]int64
	unread       error // why startOffsets lacks a partition of an existing topic
}

// groupTypes lists the request that describes each type of group. It fails with GROUP_ID_NOT_FOUND for the other types.
var groupTypes = []struct {
	key      kmsg.Key
	describe func(context.Context, *kadm.Client, string) (describedGroup, error)
}{
	{kmsg.DescribeGroups, describeClassicGroup},
	{kmsg.ConsumerGroupDescribe, describeConsumerGroup},
	{kmsg.ShareGroupDescribe, describeShareGroup},
}

func describeClassicGroup(ctx context.Context, admin *kadm.Client, name string) (describedGroup, error) {
	all, err := admin.DescribeGroups(ctx, name)
	d := all[name]
	if err == nil && d.Err == nil && d.State == "Dead" { // how DescribeGroups reports an unknown group before v6
		err = kerr.GroupIDNotFound
	}
	g := describedGroup{state: d.State, members: map[string][]stream.Partition{}}
	for _, m := range d.Members {
		var assigned kadm.TopicsSet
		if a, ok := m.Assigned.AsConsumer(); ok {
			for _, at := range a.Topics {
				assigned.Add(at.Topic, at.Partitions...)
			}
		}
		g.members[m.MemberID] = sortedPartitions(assigned)
	}
	return g, cmp.Or(err, d.Err)
}

func describeConsumerGroup(ctx context.Context, admin *kadm.Client, name string) (describedGroup, error) {
	all, err := admin.DescribeConsumerGroups(ctx, name)
	d := all[name]
	g := describedGroup{state: d.State, epoch: d.Epoch, members: map[string][]stream.Partition{}}
	for _, m := range d.Members {
		g.members[m.MemberID] = sortedPartitions(m.Assignment)
	}
	return g, cmp.Or(err, d.Err)
}

func describeShareGroup(ctx context.Context, admin *kadm.Client, name string) (describedGroup, error) {
	all, err := admin.DescribeShareGroups(ctx, name)
	d := all[name]
	if err = cmp.Or(err, d.Err); err != nil {
		return describedGroup{}, err
	}
	g := describedGroup{state: d.GroupState, epoch: d.GroupEpoch, members: map[string][]stream.Partition{}, startOffsets: map[stream.Partition]int64{}}
	for _, m := range d.Members {
		g.members[m.MemberID] = sortedPartitions(m.Assignment)
	}
	positions, err := admin.DescribeShareGroupOffsets(ctx, name)
	for _, partitions := range positions[name].Offsets {
		for _, o := range partitions {
			switch {
			case errors.Is(o.Err, kerr.UnknownTopicOrPartition), errors.Is(o.Err, kerr.UnknownTopicID):
			case o.Err != nil:
				g.unread = o.Err
			case o.StartOffset >= 0:
				g.startOffsets[stream.Partition{Topic: o.Topic, ID: int(o.Partition)}] = o.StartOffset
			}
		}
	}
	return g, cmp.Or(err, positions[name].Err)
}

func sortedPartitions(set kadm.TopicsSet) []stream.Partition {
	ps := []stream.Partition{}
	set.Each(func(topic string, id int32) { ps = append(ps, stream.Partition{Topic: topic, ID: int(id)}) })
	slices.SortFunc(ps, stream.Partition.Compare)
	return ps
}

// describeAnyType tries each type of group that the cluster supports. An unknown group is not an error.
func describeAnyType(ctx context.Context, c *kgo.Client, name string) (describedGroup, error) {
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, c)
	if err != nil {
		return describedGroup{}, err
	}
	for _, kind := range groupTypes {
		if !slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kind.key.Int16() }) {
			continue
		}
		// UNSUPPORTED_VERSION means that the cluster has this type of group disabled.
		if g, err := kind.describe(ctx, kadm.NewClient(c), name); !errors.Is(err, kerr.GroupIDNotFound) && !errors.Is(err, kerr.UnsupportedVersion) {
			return g, err
		}
	}
	return describedGroup{members: map[string][]stream.Partition{}}, nil
}

func (t *transport) DescribeGroup(ctx context.Context, name string) (stream.Group, error) {
	g := stream.Group{Name: name, Members: map[string][]stream.Partition{}}
	d, err := retry(ctx, t, func(ctx context.Context) (describedGroup, error) {
		c, err := t.offsetsClient()
		if err != nil {
			return describedGroup{}, convertError(err)
		}
		d, err := describeAnyType(ctx, c, name)
		if err != nil {
			return describedGroup{}, t.handleCoordinatorError(c, err)
		}
		return d, nil
	})
	if err != nil {
		return g, err
	}
	g.State, g.Generation, g.Members = cmp.Or(groupStates[d.state], d.state), d.epoch, d.members
	committed := d.startOffsets
	if committed == nil {
		if committed, err = t.Committed(ctx, name); err != nil {
			return g, err
		}
	}
	if d.state == "" && len(committed) == 0 {
		return g, badRequest(fmt.Sprintf("group %q does not exist", name))
	}
	g.Offsets = t.measureLag(ctx, committed)
	return g, ctx.Err()
}

const (
	lagTimeout     = 10 * time.Second // limits all high watermark lookups of a group together
	lagConcurrency = 32
)

// measureLag returns a group's lag in each partition, in order. The lag is unknown if the partition is unavailable.
func (t *transport) measureLag(ctx context.Context, committed map[stream.Partition]int64) (out []stream.GroupOffset) {
	for _, p := range slices.SortedFunc(maps.Keys(committed), stream.Partition.Compare) {
		out = append(out, stream.GroupOffset{Partition: p, Offset: committed[p], HighWatermark: -1, Lag: -1})
	}
	ctx, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	_ = schedule.Each(len(out), lagConcurrency, func(i int) error {
		if end, err := t.highWatermark(ctx, out[i].Partition); err == nil && end >= 0 {
			out[i].HighWatermark, out[i].Lag = end, max(0, end-out[i].Offset)
		}
		return nil
	})
	return out
}
