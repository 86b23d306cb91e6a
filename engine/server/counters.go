package server

import (
	"maps"
	"sync"
	"time"

	"logbook/engine/wire"
)

// Counters holds a broker's metrics since it was opened.
type Counters struct {
	Connections  int64 // currently open connections
	Refused      int64 // connections rejected or evicted because of the connection limit or a shutdown
	BadFrames    int64 // connections closed because of an invalid frame
	PeerMessages int64 // messages received from other brokers
	Requests     map[string]int64
	Errors       map[string]int64 // error replies by code
	RecordsIn    map[string]int64 // acknowledged produced records, by topic
	RecordsOut   map[string]int64 // fetched records, by topic
	BytesIn      map[string]int64 // produced bytes as received, by topic
	BytesOut     map[string]int64 // fetched bytes as stored, by topic
	// Produce is a histogram of produce latency. Produce[i] counts latencies in (ProduceBuckets[i-1], ProduceBuckets[i]],
	// and the last element counts the rest.
	Produce    []int64
	ProduceSum time.Duration
}

// ProduceBuckets are the upper bounds of the buckets of Counters.Produce.
var ProduceBuckets = func() []time.Duration {
	var out []time.Duration
	for d := 100 * time.Microsecond; d < 4*time.Second; d *= 2 {
		out = append(out, d)
	}
	return out
}()

// counters guards a Counters for concurrent updates.
type counters struct {
	mu sync.Mutex
	c  Counters

	topicExists func(name string) bool
	pruneAt     int // when there are more per-topic counters than this, those of deleted topics are removed
}

func newCounters() *counters {
	return &counters{c: Counters{
		Requests: map[string]int64{}, Errors: map[string]int64{}, RecordsIn: map[string]int64{},
		RecordsOut: map[string]int64{}, BytesIn: map[string]int64{}, BytesOut: map[string]int64{},
		Produce: make([]int64, len(ProduceBuckets)+1),
	}}
}

// Counters returns the counts since the broker was opened. Deleted topics are left out.
func (b *Server) Counters() Counters {
	b.counters.mu.Lock()
	defer b.counters.mu.Unlock()
	b.counters.pruneTopics()
	c := b.counters.c
	c.Requests, c.Errors, c.RecordsIn, c.RecordsOut = maps.Clone(c.Requests), maps.Clone(c.Errors), maps.Clone(c.RecordsIn), maps.Clone(c.RecordsOut)
	c.BytesIn, c.BytesOut = maps.Clone(c.BytesIn), maps.Clone(c.BytesOut)
	c.Produce = append([]int64(nil), c.Produce...)
	return c
}

func (c *counters) update(f func(*Counters)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(&c.c)
	// Remove the counters of deleted topics when the maps grow, so that memory stays bounded even if nobody reads the
	// metrics.
	if len(c.c.RecordsIn)+len(c.c.RecordsOut) > c.pruneAt {
		c.pruneTopics()
	}
}

// pruneTopics removes the counters of deleted topics. c.mu must be held.
func (c *counters) pruneTopics() {
	for _, byTopic := range []map[string]int64{c.c.RecordsIn, c.c.RecordsOut, c.c.BytesIn, c.c.BytesOut} {
		maps.DeleteFunc(byTopic, func(name string, _ int64) bool { return !c.topicExists(name) })
	}
	c.pruneAt = 2 * (len(c.c.RecordsIn) + len(c.c.RecordsOut))
}

func (c *counters) countProduce(topic string, records, bytes int64, took time.Duration) {
	i := 0
	for i < len(ProduceBuckets) && took > ProduceBuckets[i] {
		i++
	}
	c.update(func(c *Counters) {
		c.RecordsIn[topic] += records
		c.BytesIn[topic] += bytes
		c.Produce[i]++
		c.ProduceSum += took
	})
}

func (c *counters) countFetch(topic string, records, bytes int64) {
	c.update(func(c *Counters) {
		c.RecordsOut[topic] += records
		c.BytesOut[topic] += bytes
	})
}

func (c *counters) countPeerMessages(n int) {
	c.update(func(c *Counters) { c.PeerMessages += int64(n) })
}

// countRequest counts a request by type. Unknown types share one counter.
func (c *counters) countRequest(kind string) {
	if !requestTypes[kind] {
		kind = "unknown"
	}
	c.update(func(c *Counters) { c.Requests[kind]++ })
}

var requestTypes = func() map[string]bool {
	all := map[string]bool{}
	for _, m := range wire.Messages {
		all[m.Type] = true
	}
	return all
}()
