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
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/failure"
	"logbook/engine/internal/schedule"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

func (t *transport) Topics(ctx context.Context, names ...string) ([]stream.Topic, error) {
	names = slices.Clone(names) // copied because the request may outlive this call if ctx is cancelled
	return retry(ctx, t, func(ctx context.Context) ([]stream.Topic, error) {
		topics, err := t.metadata(ctx, t.c, names)
		if err == nil && len(names) > 0 {
			t.loadSettings(ctx, topics)
		}
		return topics, err
	})
}

// metadata describes topics by sending a Metadata request, bypassing any cache. The result does not include topic
// configs.
func (t *transport) metadata(ctx context.Context, broker kmsg.Requestor, names []string) ([]stream.Topic, error) {
	r, err := t.requestMetadata(ctx, interruptibleClient{broker}, names...)
	if err != nil {
		return nil, err
	}

	var out []stream.Topic
	for _, d := range r.Topics {
		if d.Topic == nil || len(names) == 0 && (d.IsInternal || d.ErrorCode == kerr.UnknownTopicOrPartition.Code) {
			continue
		}
		if err := kerr.ErrorForCode(d.ErrorCode); err != nil {
			return nil, withDetail(err, fmt.Sprintf("topic %q", *d.Topic))
		}
		described := stream.Topic{Name: *d.Topic, Partitions: len(d.Partitions)}
		described.Partitioner, _ = partitionerOf(&d)
		for _, p := range d.Partitions {
			described.Replication = len(p.Replicas)
			if p.ErrorCode == 0 && p.Leader >= 0 {
				t.leaders.put(stream.Partition{Topic: *d.Topic, ID: int(p.Partition)}, leader{broker: p.Leader, epoch: p.LeaderEpoch, topic: d.TopicID})
			}
		}
		out = append(out, described)
	}
	if len(names) > 0 && len(out) == 0 {
		return nil, &failure.Error{Code: failure.UnknownTopic, Message: fmt.Sprintf("the topics %q do not exist", names)}
	}
	slices.SortFunc(out, func(a, b stream.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// loadSettings fills in the topic-level configs that Logbook supports. It ignores errors, so that a user who lacks the
// DescribeConfigs permission can still use the topic.
func (t *transport) loadSettings(ctx context.Context, topics []stream.Topic) {
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	all, err := t.admin.DescribeTopicConfigs(ctx, names...)
	if err != nil {
		return
	}
	for i, t := range topics {
		r, err := all.On(t.Name, nil)
		if err != nil || r.Err != nil {
			continue
		}
		for _, c := range r.Configs {
			one := topic.Settings{c.Key: c.MaybeValue()}
			if c.Source == kmsg.ConfigSourceDynamicTopicConfig && one.Check() == nil {
				if topics[i].Settings == nil {
					topics[i].Settings = topic.Settings{}
				}
				topics[i].Settings[c.Key] = c.MaybeValue()
			}
		}
	}
}

func (t *transport) CreateTopic(ctx context.Context, q stream.Topic) (stream.Topic, error) {
	if q.Partitioner != "" && q.Partitioner != topic.Murmur2.Name() {
		return q, badRequest(fmt.Sprintf("Kafka topics support only the %s partitioner, not %s", topic.Murmur2.Name(), q.Partitioner))
	}
	if q.Partitions < 1 || q.Partitions > topic.MaxPartitions {
		return q, badRequest(fmt.Sprintf("invalid partition count %d; it must be from 1 to %d", q.Partitions, topic.MaxPartitions))
	}
	if topic.Reserved(q.Name) {
		return q, badRequest(fmt.Sprintf("topic name %q is reserved for internal use", q.Name))
	}
	configs := map[string]*string{}
	for name, value := range q.Settings {
		configs[name] = &value
	}
	replication := int16(-1)
	if q.Replication > 0 {
		replication = int16(q.Replication)
	}
	_, err := retry(ctx, t, func(ctx context.Context) (kadm.CreateTopicResponse, error) {
		r, err := t.admin.CreateTopic(ctx, int32(q.Partitions), replication, configs, q.Name)
		return r, withDetail(err, r.ErrMessage)
	})
	if err != nil {
		return q, err
	}
	t.awaitPartitions(ctx, q.Name, q.Partitions)
	created, err := t.Topics(ctx, q.Name)
	if err != nil {
		return q, err
	}
	return created[0], nil
}

func (t *transport) TopicConfig(ctx context.Context, name string) (stream.TopicConfig, error) {
	return retry(ctx, t, func(ctx context.Context) (stream.TopicConfig, error) { return describeConfig(ctx, t.c, name) })
}

func describeConfig(ctx context.Context, broker kmsg.Requestor, name string) (stream.TopicConfig, error) {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name}}
	r, err := q.RequestWith(ctx, broker)
	if err != nil {
		return stream.TopicConfig{}, convertError(err)
	}
	config := stream.TopicConfig{Overrides: topic.Settings{}, Effective: topic.Settings{}}
	for _, resource := range r.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return stream.TopicConfig{}, withDetail(err, fmt.Sprintf("DescribeConfigs of topic %q", name))
		}
		for _, c := range resource.Configs {
			if c.Value == nil {
				continue
			}
			config.Effective[c.Name] = *c.Value
			if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
				config.Overrides[c.Name] = *c.Value
			}
		}
	}
	return config, nil
}

func (t *transport) AlterTopic(ctx context.Context, name string, change stream.TopicChange) error {
	if err := t.alterSettings(ctx, name, change.Settings()); err != nil || change.Partitions == 0 {
		return err
	}
	_, err := retry(ctx, t, func(ctx context.Context) (kadm.CreatePartitionsResponses, error) {
		r, err := t.admin.UpdatePartitions(ctx, change.Partitions, name)
		return r, withDetail(cmp.Or(err, r[name].Err), r[name].ErrMessage)
	})
	if err == nil {
		t.awaitPartitions(ctx, name, change.Partitions)
	}
	return err
}

func (t *transport) alterSettings(ctx context.Context, name string, changes map[string]*string) error {
	if len(changes) == 0 {
		return nil
	}
	var configs []kadm.AlterConfig
	for setting, value := range changes {
		op := kadm.SetConfig
		if value == nil {
			op = kadm.DeleteConfig
		}
		configs = append(configs, kadm.AlterConfig{Op: op, Name: setting, Value: value})
	}
	_, err := retry(ctx, t, func(ctx context.Context) (kadm.AlterConfigsResponses, error) {
		r, err := t.admin.AlterTopicConfigs(ctx, configs, name)
		if err == nil && len(r) > 0 {
			return r, withDetail(r[0].Err, r[0].ErrMessage)
		}
		return r, convertError(err)
	})
	if err == nil {
		t.awaitBrokers(ctx, func(ctx context.Context, broker kmsg.Requestor) bool {
			config, err := describeConfig(ctx, broker, name)
			return err != nil || maps.Equal(config.Overrides.Canonical(), config.Overrides.With(changes).Canonical())
		})
	}
	return err
}

func (t *transport) DeleteTopic(ctx context.Context, name string) error {
	_, err := retry(ctx, t, func(ctx context.Context) (kadm.DeleteTopicResponse, error) {
		r, err := t.admin.DeleteTopic(ctx, name)
		return r, withDetail(cmp.Or(err, r.Err), fmt.Sprintf("topic %q", name))
	})
	if err != nil {
		return err
	}
	t.awaitBrokers(ctx, func(ctx context.Context, broker kmsg.Requestor) bool {
		_, err := t.metadata(ctx, broker, []string{name})
		return err != nil
	})
	t.leaders.forget(name)
	return nil
}

// awaitPartitions waits until the metadata of every reachable broker shows at least the given number of partitions.
func (t *transport) awaitPartitions(ctx context.Context, name string, count int) {
	t.awaitBrokers(ctx, func(ctx context.Context, broker kmsg.Requestor) bool {
		topics, err := t.metadata(ctx, broker, []string{name})
		if err != nil {
			_, answered := errors.AsType[*failure.Error](err)
			return !answered
		}
		return topics[0].Partitions >= count
	})
}

// propagationTimeout bounds the wait for a change that the controller has accepted to reach all brokers.
const propagationTimeout = 5 * time.Second

// awaitBrokers polls each broker until it has applied a change, so that the caller's next request sees it.
func (t *transport) awaitBrokers(ctx context.Context, applied func(context.Context, kmsg.Requestor) bool) {
	ctx, cancel := context.WithTimeout(ctx, propagationTimeout)
	defer cancel()
	for _, broker := range t.c.DiscoveredBrokers() {
		for ctx.Err() == nil && !applied(ctx, interruptibleClient{broker}) {
			_ = schedule.Sleep(ctx, 10*time.Millisecond)
		}
	}
}
