package web

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/stall"
)

// Limits on the cardinality of the per-group metrics.
const (
	maxMetricGroups  = 1000
	maxMetricOffsets = 300_000
)

// groupMetrics collects the metrics of the consumer groups that this broker coordinates.
type groupMetrics struct {
	coordinated func(most int, done func(groups []coordinator.GroupDescription, all int))
	logger      *slog.Logger

	mu         sync.Mutex
	pending    *groupSnapshot // a snapshot that is still being taken, or that completed after its scrape timed out
	incomplete string         // why the previous scrape was incomplete, if it was
}

// groupSnapshot is the coordinator's description of its consumer groups. Its results may be read only after the
// "ready" channel is closed.
type groupSnapshot struct {
	at     time.Time
	ready  chan struct{}
	groups []coordinator.GroupDescription
	all    int
}

// requestSnapshot asks the coordinator to describe its consumer groups. It reuses a request that is still in flight,
// so that requests do not pile up behind a slow coordinator. It also reuses a result that arrived too late for an
// earlier scrape, for up to a minute.
func (f *groupMetrics) requestSnapshot() *groupSnapshot {
	f.mu.Lock()
	defer f.mu.Unlock()
	if q := f.pending; q != nil {
		select {
		case <-q.ready:
			if time.Since(q.at) < time.Minute {
				return q
			}
		default:
			return q
		}
	}
	q := &groupSnapshot{at: time.Now(), ready: make(chan struct{})}
	f.pending = q
	go f.coordinated(maxMetricGroups, func(groups []coordinator.GroupDescription, all int) {
		q.groups, q.all = groups, all
		close(q.ready)
	})
	return q
}

// collect emits the group metrics and logbook_groups_incomplete.
func (f *groupMetrics) collect(emit func(*prometheus.Desc, prometheus.ValueType, float64, ...string)) {
	q, why := f.requestSnapshot(), "the coordinator did not respond within a second"
	ctx, cancel := stall.WithTimeout(context.Background(), time.Second)
	defer cancel()
	select {
	case <-q.ready:
		f.mu.Lock()
		if f.pending == q {
			f.pending = nil
		}
		f.mu.Unlock()
		why = q.report(emit)
	case <-ctx.Done(): // a hung disk can block the coordinator, but must not block the other metrics
	}
	missing := 0.0
	if why != "" {
		missing = 1
	}
	emit(groupsIncomplete, prometheus.GaugeValue, missing)
	f.mu.Lock()
	changed := why != f.incomplete
	f.incomplete = why
	f.mu.Unlock()
	if changed && why != "" {
		f.logger.Warn("consumer group metrics are incomplete; use logbook group describe", "why", why)
	}
}

// report emits the snapshot's metrics. If it omits any, it returns the reason.
func (q *groupSnapshot) report(emit func(*prometheus.Desc, prometheus.ValueType, float64, ...string)) (why string) {
	emit(groupCount, prometheus.GaugeValue, float64(q.all))
	if q.all > len(q.groups) {
		why = "there are more than " + strconv.Itoa(maxMetricGroups) + " groups, or a coordinator has just changed"
	}
	offsets := 0
	for _, g := range q.groups {
		emit(groupSize, prometheus.GaugeValue, float64(len(g.Members)), g.Name)
		if offsets += len(g.Offsets) + len(g.Uncommitted); offsets > maxMetricOffsets {
			why = "there are more than " + strconv.Itoa(maxMetricOffsets) + " committed offsets"
			// Omit the whole group. Reporting only some of its partitions would understate its total lag.
			continue
		}
		for _, o := range slices.Concat(g.Offsets, g.Uncommitted) {
			partition := strconv.Itoa(o.Partition.ID)
			if o.Offset >= 0 {
				emit(groupOffset, prometheus.GaugeValue, float64(o.Offset), g.Name, o.Partition.Topic, partition)
			}
			if o.Lag >= 0 {
				emit(groupLag, prometheus.GaugeValue, float64(o.Lag), g.Name, o.Partition.Topic, partition)
			}
		}
	}
	return why
}
