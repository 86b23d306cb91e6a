package web

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/wire"
)

// history is a bounded, in-memory time series of topic end offsets, topic sizes and group lag.
type history struct {
	mu     sync.Mutex
	times  []time.Time // sample times, oldest first
	series map[seriesKey][]int64
}

// seriesKey identifies one time series of a topic or group.
type seriesKey struct {
	kind, name string
}

const (
	recordSeries = "topic"
	byteSeries   = "bytes" // topic size
	lagSeries    = "group"

	sampleEvery = 10 * time.Second
	maxSamples  = 720
	maxSeries   = 2000
	unknown     = -1
)

// add appends one point to every time series. A series with no new value gets an "unknown" point, and is dropped once
// all its points are unknown. A new topic's series is backfilled with zeros.
func (h *history) add(at time.Time, values map[seriesKey]int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.series == nil {
		h.series = map[seriesKey][]int64{}
	}
	h.times = append(h.times, at)
	over := max(0, len(h.times)-maxSamples)
	h.times = slices.Delete(h.times, 0, over)
	for name, line := range h.series {
		value, ok := values[name]
		if !ok {
			value = unknown
		}
		line = slices.Delete(append(line, value), 0, over)
		h.series[name] = line
		if !ok && !slices.ContainsFunc(line, func(v int64) bool { return v != unknown }) {
			delete(h.series, name)
		}
	}
	for name, value := range values {
		if h.series[name] == nil && len(h.series) < maxSeries {
			before := int64(unknown)
			if name.kind != lagSeries {
				before = 0 // the topic did not exist yet
			}
			h.series[name] = append(slices.Repeat([]int64{before}, len(h.times)-1), value)
		}
	}
}

// curve is a time series for a chart.
type curve struct {
	Times  []int64   `json:"times_ms" doc:"Unix milliseconds"`
	Values []float64 `json:"values" doc:"one value per time; -1: unknown"`
}

// lag returns a group's total lag over time.
func (h *history) lag(group string) curve {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := curve{Times: []int64{}, Values: []float64{}}
	for i, v := range h.series[seriesKey{lagSeries, group}] {
		out.Times, out.Values = append(out.Times, h.times[i].UnixMilli()), append(out.Values, float64(v))
	}
	return out
}

// rate returns the topics' combined produce rate over time, in records or bytes per second. The rate is derived from
// log growth, so it is too low for intervals in which retention or truncation shrank a log.
func (h *history) rate(of string, topics ...string) curve {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := curve{Times: []int64{}, Values: []float64{}}
	for i := 1; i < len(h.times); i++ {
		sum, known := int64(0), false
		for _, name := range topics {
			values := h.series[seriesKey{of, name}]
			if len(values) > i && values[i] != unknown && values[i-1] != unknown {
				sum, known = sum+max(0, values[i]-values[i-1]), true // ignore a decrease, which happens when a topic is recreated
			}
		}
		rate := float64(unknown)
		if took := h.times[i].Sub(h.times[i-1]).Seconds(); known && took > 0 {
			rate = float64(sum) / took
		}
		out.Times, out.Values = append(out.Times, h.times[i].UnixMilli()), append(out.Values, rate)
	}
	return out
}

// sample adds the current topic sizes and group lags to the history. It does nothing if this broker's metadata may be
// stale.
func (a *api) sample(ctx context.Context) {
	if a.b.Service().ControllerProblem() != "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sampleEvery/2)
	defer cancel()
	values := map[seriesKey]int64{}
	for name, has := range a.topicExtents(ctx) {
		values[seriesKey{recordSeries, name}], values[seriesKey{byteSeries, name}] = has.end, has.bytes
	}
	groups, _ := a.groupSummaries(ctx, maxSampledGroups, access.Caller{Root: true})
	for _, g := range groups {
		if g.Lag >= 0 {
			values[seriesKey{lagSeries, g.Name}] = g.Lag
		}
	}
	a.history.add(time.Now(), values)
}

// runSampler periodically records topic sizes and group lags for the charts, until ctx is done.
func (a *api) runSampler(ctx context.Context) {
	again := time.NewTicker(sampleEvery)
	defer again.Stop()
	for {
		select {
		case <-again.C:
			a.sample(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// logExtent holds the end offset and byte size of a topic or partition. Both are -1 if unknown.
type logExtent struct {
	end   int64 // log end offset, summed over partitions
	bytes int64 // size of one replica
}

// topicExtents returns each topic's log end offset and byte size, summed over its partitions. It reads local in-sync
// replicas where possible, and asks the leaders for the rest.
//
// The high watermark is not used, because its jump after a restart would look like a burst of traffic in the charts.
func (a *api) topicExtents(ctx context.Context) map[string]logExtent {
	m, err := a.b.Metadata()
	if err != nil {
		return nil
	}
	own := wire.BrokerID(a.b.ID())
	held := map[service.Partition]logExtent{}
	for p, size := range a.b.Service().Sizes() {
		held[p] = logExtent{unknown, size}
	}
	for p, st := range a.b.Service().Replicas() {
		held[p] = logExtent{st.LogEndOffset, held[p].bytes}
	}
	out, asked := map[string]logExtent{}, 0
	for _, t := range m.Topics {
		if t.Internal {
			continue
		}
		sum := logExtent{}
		for i, p := range t.Partitions {
			has, ok := held[service.Partition{Topic: t.Name, ID: i}]
			if !ok || p.Leader != own && !slices.Contains(p.ISR, own) {
				has.end = unknown
				asked++
				if asked <= overviewLimit {
					has = a.leaderExtent(ctx, t.Name, i)
				}
			}
			if has.end < 0 {
				sum = logExtent{unknown, unknown}
				break
			}
			sum.end, sum.bytes = sum.end+has.end, sum.bytes+has.bytes
		}
		out[t.Name] = sum
	}
	return out
}

// leaderExtent asks a partition's leader for its size.
func (a *api) leaderExtent(ctx context.Context, topic string, partition int) logExtent {
	st, err := partitionStatus(ctx, a.b, topic, partition)
	if err == nil {
		for _, r := range st.Replicas {
			if r.Broker == st.Leader && r.Known {
				return logExtent{r.LogEndOffset, st.Bytes}
			}
		}
	}
	return logExtent{unknown, unknown}
}

type historyQuery struct {
	Topic string `query:"topic" maxLength:"249" doc:"return this topic's produce rate; default: all topics"`
	Group string `query:"group" maxLength:"249" doc:"return this group's lag instead"`
	Of    string `query:"of" default:"records" enum:"records,bytes" doc:"unit of the produce rate: records or stored bytes"`
}

func (a *api) queryHistory(ctx context.Context, q *historyQuery) (curve, error) {
	c := callerOf(ctx)
	if q.Group != "" && q.Topic != "" {
		return curve{}, huma.Error400BadRequest("topic and group are mutually exclusive; give one of them")
	}
	if q.Group != "" {
		if err := a.authorize(ctx, "describe_group", wire.DescribeGroup{Group: q.Group}); err != nil {
			return curve{}, err
		}
		// The lag history is a total over all of the group's topics, so show it only to callers who may see every one of
		// them.
		if !a.seesWholeGroup(ctx, q.Group) {
			return curve{Times: []int64{}, Values: []float64{}}, nil
		}
		return a.history.lag(q.Group), nil
	}
	of := recordSeries
	if q.Of == "bytes" {
		of = byteSeries
	}
	if q.Topic != "" {
		if !a.isAllowed(c, metadata.Describe, metadata.TopicResource, q.Topic) {
			return curve{}, a.authorize(ctx, "metadata", wire.Metadata{Topics: []string{q.Topic}})
		}
		return a.history.rate(of, q.Topic), nil
	}
	var names []string
	for _, t := range a.visibleTopics(c) {
		names = append(names, t.Name)
	}
	return a.history.rate(of, names...), nil
}

func (a *api) seesWholeGroup(ctx context.Context, name string) bool {
	if !a.b.Service().Access().EnforcesACLs() {
		return true
	}
	g, err := schedule.Await(ctx, func(done func(wire.DescribeGroupReply, error)) { a.b.DescribeGroup(name, done) })
	topics := summarize(name, g).Topics
	return err == nil && len(a.visibility(ctx).Topics(topics)) == len(topics)
}
