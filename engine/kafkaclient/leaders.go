package kafkaclient

import (
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/failure"
	"logbook/engine/stream"
)

// leaderCache caches partition leaders from metadata responses.
type leaderCache struct {
	mu        sync.Mutex
	byTopic   map[string]topicLeaders
	addresses []string // of the brokers in the latest response
}

// topicLeaders holds the leaders for one ID of a topic.
type topicLeaders struct {
	id      [16]byte
	leaders map[int]leader // by partition
}

type leader struct {
	broker int32
	epoch  int32 // -1 if the broker reports none
	topic  [16]byte
}

// noLeader is the broker ID of a partition that exists but has no usable leader.
const noLeader = -1

// findLeader returns a partition's leader, from the cache if possible. If the partition is only leaderless, the error
// comes with noLeader and the topic's ID.
func (t *transport) findLeader(ctx context.Context, p stream.Partition) (leader, error) {
	l, ok := t.leaders.get(p)
	if ok {
		return l, nil
	}
	r, err := t.requestMetadata(ctx, t.c, p.Topic)
	if err != nil {
		return l, err
	}
	for _, rt := range r.Topics {
		if err := kerr.ErrorForCode(rt.ErrorCode); err != nil {
			return l, convertError(err)
		}
		for _, rp := range rt.Partitions { // cache the leader of every partition in the response, to save later lookups
			of := stream.Partition{Topic: p.Topic, ID: int(rp.Partition)}
			problem := kerr.ErrorForCode(rp.ErrorCode)
			if problem == nil && rp.Leader < 0 {
				problem = kerr.LeaderNotAvailable
			}
			switch {
			case problem == nil:
				found := leader{broker: rp.Leader, epoch: rp.LeaderEpoch, topic: rt.TopicID}
				t.leaders.put(of, found)
				if of == p { // another caller may remove it from the cache at any time
					l = found
					ok = true
				}
			case of == p:
				return leader{broker: noLeader, topic: rt.TopicID}, convertError(problem)
			}
		}
	}
	if !ok {
		return l, &failure.Error{Code: failure.UnknownPartition, Message: fmt.Sprintf("partition %s does not exist", p)}
	}
	return l, nil
}

// awaitLeader is findLeader with retries. A cached leader saves their goroutine and timer.
func (t *transport) awaitLeader(ctx context.Context, p stream.Partition) (leader, error) {
	if l, ok := t.leaders.get(p); ok && ctx.Err() == nil {
		return l, nil
	}
	return retry(ctx, t, func(ctx context.Context) (leader, error) { return t.findLeader(ctx, p) })
}

func (x *leaderCache) get(p stream.Partition) (leader, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()

	l, ok := x.byTopic[p.Topic].leaders[p.ID]
	return l, ok
}

func (x *leaderCache) put(p stream.Partition, l leader) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byTopic == nil {
		x.byTopic = map[string]topicLeaders{}
	}

	topic, ok := x.byTopic[p.Topic]
	if !ok || topic.id != l.topic {
		topic = topicLeaders{id: l.topic, leaders: map[int]leader{}}
		x.byTopic[p.Topic] = topic
	}
	topic.leaders[p.ID] = l
}

func (x *leaderCache) putBrokers(brokers []kmsg.MetadataResponseBroker) {
	var addresses []string
	for _, b := range brokers {
		addresses = append(addresses, net.JoinHostPort(b.Host, fmt.Sprint(b.Port)))
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	x.addresses = addresses
}

func (x *leaderCache) brokers() []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.addresses
}

func (x *leaderCache) forget(topic string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.byTopic, topic)
}

func (t *transport) invalidateLeader(p stream.Partition) {
	t.leaders.mu.Lock()
	defer t.leaders.mu.Unlock()
	delete(t.leaders.byTopic[p.Topic].leaders, p.ID)
}
