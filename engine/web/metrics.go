package web

import (
	"context"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"logbook/engine/internal/stall"
	"logbook/engine/replica"
	"logbook/engine/server"
	"logbook/engine/service"
)

// collector exports a broker's counters and replica state to Prometheus on each scrape.
type collector struct {
	b      *server.Server
	groups *groupMetrics
}

// emitFunc emits one sample, with the values of its labels.
type emitFunc = func(*prometheus.Desc, prometheus.ValueType, float64, ...string)

// allMetrics lists every broker metric in definition order.
var allMetrics []*prometheus.Desc

func desc(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc("logbook_"+name, help, labels, nil)
	allMetrics = append(allMetrics, d)
	return d
}

// Metrics returns the descriptions of all metrics. The caller must not modify the slice.
func Metrics() []*prometheus.Desc { return allMetrics }

var (
	connections      = desc("connections", "Open connections of clients and peers.")
	refused          = desc("connections_refused_total", "Connections refused or evicted at the connection limit, or refused during shutdown.")
	badFrames        = desc("bad_frames_total", "Connections closed because of a malformed frame.")
	requests         = desc("requests_total", "Requests, by type.", "type")
	failures         = desc("errors_total", "Error responses, by code.", "code")
	recordsIn        = desc("records_in_total", "Records produced and acknowledged, by topic.", "topic")
	recordsOut       = desc("records_out_total", "Records fetched, by topic.", "topic")
	bytesIn          = desc("bytes_in_total", "Bytes produced and acknowledged, as received, by topic.", "topic")
	bytesOut         = desc("bytes_out_total", "Bytes fetched, as stored, by topic.", "topic")
	produce          = desc("produce_seconds", "Produce latency from append to acknowledgement.")
	logEnd           = desc("log_end_offset", "Log end offset of a replica on this broker.", "topic", "partition")
	highMark         = desc("high_watermark", "High watermark of a replica on this broker.", "topic", "partition")
	usable           = desc("replica_usable", "0 if the local replica is offline because of corruption, missing files or a disk error.", "topic", "partition")
	kafkaIn          = desc("kafka_requests_total", "Kafka protocol requests, by API name.", "request")
	kafkaConns       = desc("kafka_connections", "Open Kafka protocol connections.")
	active           = desc("active_controller", "1 on the broker that is the active controller.")
	offline          = desc("broker_offline", "1 while a full, failed or hung disk keeps this broker offline.")
	fencedCount      = desc("fenced_brokers", "Brokers fenced for missing heartbeats. They cannot lead partitions.")
	leaderless       = desc("offline_partitions", "Partitions without a leader.")
	under            = desc("under_replicated_partitions", "Partitions with a replica outside the ISR.")
	underMin         = desc("under_min_isr_partitions", "Partitions whose ISR is below min.insync.replicas. They reject writes with acks=all.")
	term             = desc("metadata_term", "Raft term of the metadata quorum.")
	committed        = desc("metadata_committed_index", "Last committed index of the metadata log known to this broker.")
	applied          = desc("metadata_applied_index", "Last index of the metadata log applied by this broker.")
	uncleanElections = desc("unclean_leader_elections_total", "Leaders elected from outside the ISR since this broker started. Records may be lost.")
	logStart         = desc("log_start_offset", "Log start offset of a replica on this broker.", "topic", "partition")
	logSize          = desc("log_size_bytes", "Size of a replica on this broker.", "topic", "partition")
	groupCount       = desc("groups", "Consumer groups that this broker coordinates.")
	groupSize        = desc("group_members", "Members of a group, reported by its coordinator for its first 1,000 groups by name.", "group")
	groupOffset      = desc("group_committed_offset", "Committed offset of a group, reported by its coordinator.", "group", "topic", "partition")
	groupLag         = desc("group_lag", "Records between a group's committed offset and the high watermark, "+
		"reported by its coordinator. An offset that is out of range counts as the log start.",
		"group", "topic", "partition")
	groupsIncomplete = desc("groups_incomplete",
		"1 if group metrics are incomplete: over 1,000 groups or 300,000 offsets on this broker, or a one-second timeout.")
	leads = desc("leader", "1 if this broker leads the partition.", "topic", "partition")
)

// Describe implements prometheus.Collector. The set of metrics varies with the topics, so it describes only the
// connection count, which is always present.
func (collector) Describe(ch chan<- *prometheus.Desc) { ch <- connections }

// collectCluster emits the equivalents of Kafka's controller metrics. It omits the counts if the cluster's status does
// not arrive in time, because zeros would describe a healthy cluster.
func (c collector) collectCluster(emit emitFunc) {
	ctx, cancel := stall.WithTimeout(context.Background(), time.Second)
	defer cancel()
	r := describeCluster(ctx, c.b)
	if len(r.Brokers) == 0 && ctx.Err() != nil {
		emit(active, prometheus.GaugeValue, 0)
		return
	}
	fenced, isActive := 0, 0.0
	for _, b := range r.Brokers {
		if b.Fenced {
			fenced++
		}
	}
	if r.ControllerID != 0 && r.ControllerID == r.Broker {
		isActive = 1
	}
	emit(active, prometheus.GaugeValue, isActive)
	emit(fencedCount, prometheus.GaugeValue, float64(fenced))
	emit(leaderless, prometheus.GaugeValue, float64(len(r.Leaderless)))
	emit(under, prometheus.GaugeValue, float64(len(r.UnderReplicated)))
	emit(underMin, prometheus.GaugeValue, float64(len(r.UnderMinISR)))
	if r.Term > 0 {
		emit(term, prometheus.GaugeValue, float64(r.Term))
		emit(committed, prometheus.GaugeValue, float64(r.Committed))
		emit(uncleanElections, prometheus.CounterValue, float64(r.Unclean))
		emit(applied, prometheus.GaugeValue, float64(r.Applied))
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	n := c.b.Counters()
	emit := func(d *prometheus.Desc, kind prometheus.ValueType, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, kind, v, labels...)
	}
	emit(connections, prometheus.GaugeValue, float64(n.Connections))
	emit(kafkaConns, prometheus.GaugeValue, float64(c.b.Kafka().Connections()))
	for name, n := range c.b.Kafka().Requests() {
		emit(kafkaIn, prometheus.CounterValue, float64(n), name)
	}
	emit(refused, prometheus.CounterValue, float64(n.Refused))
	emit(badFrames, prometheus.CounterValue, float64(n.BadFrames))
	for d, by := range map[*prometheus.Desc]map[string]int64{
		requests: n.Requests, failures: n.Errors, recordsIn: n.RecordsIn, recordsOut: n.RecordsOut, bytesIn: n.BytesIn, bytesOut: n.BytesOut,
	} {
		for label, v := range by {
			emit(d, prometheus.CounterValue, float64(v), label)
		}
	}
	buckets, total := map[float64]uint64{}, uint64(0)
	for i, v := range n.Produce {
		total += uint64(v)
		if i < len(server.ProduceBuckets) {
			buckets[server.ProduceBuckets[i].Seconds()] = total
		}
	}
	ch <- prometheus.MustNewConstHistogram(produce, total, n.ProduceSum.Seconds(), buckets)

	if c.b.Service().Offline() != nil {
		c.collectOffline(emit)
		return
	}
	emit(offline, prometheus.GaugeValue, 0)
	c.collectCluster(emit)
	c.groups.collect(emit)
	c.collectReplicas(emit)
}

// collectOffline emits the state of a broker that a bad disk has taken offline. It leaves out the
// broker's stale view of the cluster, its groups and its offsets, which would raise false alerts.
func (c collector) collectOffline(emit emitFunc) {
	emit(offline, prometheus.GaugeValue, 1)
	emit(active, prometheus.GaugeValue, 0)
	for _, p := range c.b.Service().Image().ReplicasOn(c.b.ID()) {
		emit(usable, prometheus.GaugeValue, 0, p.Topic, strconv.Itoa(p.ID))
	}
}

// collectReplicas emits the health, size and offsets of each local replica.
func (c collector) collectReplicas(emit emitFunc) {
	bad := map[service.Partition]bool{}
	for _, p := range c.b.Service().Unusable() {
		bad[p] = true
	}
	for p, size := range c.b.Service().Sizes() {
		emit(logSize, prometheus.GaugeValue, float64(size), p.Topic, strconv.Itoa(p.ID))
		ok := 1.0
		if bad[p] {
			ok = 0
		}
		emit(usable, prometheus.GaugeValue, ok, p.Topic, strconv.Itoa(p.ID))
	}

	for p, s := range c.b.Service().Replicas() {
		partition := strconv.Itoa(p.ID)
		lead := 0.0
		if s.Role == replica.Leader {
			lead = 1
		}
		emit(logStart, prometheus.GaugeValue, float64(s.LogStartOffset), p.Topic, partition)
		emit(logEnd, prometheus.GaugeValue, float64(s.LogEndOffset), p.Topic, partition)
		emit(highMark, prometheus.GaugeValue, float64(s.HighWatermark), p.Topic, partition)
		emit(leads, prometheus.GaugeValue, lead, p.Topic, partition)
	}
}
