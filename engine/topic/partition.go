package topic

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"sync"
)

// Partition names a partition of a topic.
type Partition struct {
	Topic string `json:"topic"`
	ID    int    `json:"partition"`
}

func (p Partition) String() string { return fmt.Sprintf("%s/%d", p.Topic, p.ID) }

// Compare orders partitions by topic, then by id.
func (p Partition) Compare(q Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.ID, q.ID))
}

// RoundRobinCounters is a round-robin partitioner for records without a key: a topic's partitions take turns, starting at 0. The
// zero value is ready to use and safe for concurrent use.
//
// It keeps one counter per topic. To bound memory, a counter may be evicted after 10,000 other topics have been used.
// Once evictions begin, new counters start at a pseudo-random partition, to avoid overloading partition 0.
type RoundRobinCounters struct {
	mu            sync.Mutex
	recent, older map[string]uint64 // two generations of per-topic round-robin counters; the older map is dropped when the recent one is full
	evicted       bool
	starts        rand.PCG // picks a new counter's first partition once evictions begin; the fixed seed keeps runs reproducible
}

// maxRecentTopics is how many recently used topics are guaranteed to keep their round-robin counters.
const maxRecentTopics = 10_000

// Take returns a topic's next partition in round-robin order, given its partition count n. It returns 0 if n is not
// positive.
func (t *RoundRobinCounters) Take(topic string, n int) int {
	if n < 1 {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	next, ok := t.recent[topic]
	if !ok {
		if next, ok = t.older[topic]; !ok && t.evicted {
			next = t.starts.Uint64() >> 1 // clear the top bit, so that incrementing the counter cannot overflow
		}
		if t.recent == nil || len(t.recent) == maxRecentTopics {
			t.evicted = t.older != nil
			t.recent, t.older = map[string]uint64{}, t.recent
		}
	}
	t.recent[topic] = next + 1
	return int(next % uint64(n))
}

// Choose returns a record's partition. It uses the partitioner if the record has a key, and round-robin order if the
// key is nil.
func (t *RoundRobinCounters) Choose(topic string, p Partitioner, key []byte, n int) int {
	if key == nil {
		return t.Take(topic, n)
	}
	return p.Partition(key, n)
}
