package main

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/stream"
)

// workload is a measurement that fills one or more rows of the result table.
type workload struct {
	run      measurement
	settings topicSettings
	rows     []row
	oneShot  bool // each turn has its own setup
	slow     bool // a turn does a fixed amount of work, which takes many seconds
	stretch  int  // if not 0, how many times as long as usual the turns are; see inLongTurns
}

// measurement sets up a workload, reports its turns to the trial, and cleans up.
type measurement func(context.Context, trial) error

func repeated(run measurement, settings topicSettings, rows ...row) workload {
	return workload{run: run, settings: settings, rows: rows}
}

// turn sets up a workload, returns a value for each of its rows, and cleans up.
type turn func(context.Context, trial) ([]float64, error)

// oneShot returns a workload that has a new topic for each turn.
func oneShot(measure turn, settings topicSettings, rows ...row) workload {
	run := func(ctx context.Context, t trial) error {
		t.quiesce()
		values, err := measure(ctx, t)
		if err == nil {
			t.report(values)
		}
		return err
	}
	return workload{run: run, settings: settings, rows: rows, oneShot: true}
}

// slow is like oneShot, for a turn whose length does not depend on load.duration.
func slow(measure turn, settings topicSettings, rows ...row) workload {
	w := oneShot(measure, settings, rows...)
	w.slow = true
	return w
}

// outlastsPageCache stretches a turn until a broker that does not fsync has to wait for the disk.
const outlastsPageCache = 6

// inLongTurns returns a copy of w that shows whether its first ratio depends on the length of a turn.
func inLongTurns(w workload, times int) workload {
	r := w.rows[0]
	r.label = fmt.Sprintf("↳ in turns %d times as long", times)
	r.name += " " + r.label
	w.rows, w.stretch = []row{r}, times
	return w
}

// topicSettings maps each broker implementation under test, such as Logbook or Apache Kafka, to the topic configs to
// use with it. A workload skips implementations that have no entry.
type topicSettings map[string]map[string]string

var (
	fsyncEachBatch = map[string]string{"flush.messages": "1"}
	kafkaDefaults  = map[string]string{"flush.messages": "9223372036854775807", "segment.bytes": "1073741824"}
	minISR2        = map[string]string{"min.insync.replicas": "2"}
	syncedMinISR2  = map[string]string{"min.insync.replicas": "2", "flush.messages": "1"}

	synced              = topicSettings{bare: fsyncEachBatch, apache: fsyncEachBatch, ours: nil}
	unsynced            = topicSettings{bare: nil, apache: nil, ours: kafkaDefaults}
	syncedWithoutBare   = topicSettings{apache: fsyncEachBatch, ours: nil}
	unsyncedWithoutBare = topicSettings{apache: nil, ours: kafkaDefaults}
)

func throughputRows(name string) []row {
	return []row{{name: name, unit: "MB/s"}, {name: name + ": broker CPU", label: "↳ broker CPU", unit: "s/GB", lowerIsBetter: true}}
}

func costRow(name, unit string) row { return row{name: name, unit: unit, lowerIsBetter: true} }

func singleBrokerWorkloads() []workload {
	onePartition, manyPartitions := produce(1, 1, randomValue), produce(8, 64, randomValue)
	compressed := func(codec kgo.CompressionCodec) turn {
		return produce(1, 1, jsonValue, kgo.ProducerBatchCompression(codec))
	}
	first := oneShot(onePartition, synced, throughputRows("1 producer on 1 partition, with fsync")...)
	buffered := oneShot(onePartition, unsynced, throughputRows("1 producer on 1 partition, no fsync")...)
	return []workload{
		first, inLongTurns(first, 3),
		buffered, inLongTurns(buffered, outlastsPageCache),
		oneShot(manyPartitions, synced, throughputRows("8 producers on 64 partitions, with fsync")...),
		oneShot(manyPartitions, unsynced, append(
			throughputRows("8 producers on 64 partitions, no fsync"),
			costRow("↳ resident memory of the broker", "MB"))...),
		oneShot(compressed(kgo.Lz4Compression()), syncedWithoutBare,
			throughputRows("1 producer of lz4-compressed JSON, with fsync")...),
		oneShot(compressed(kgo.ZstdCompression()), syncedWithoutBare,
			throughputRows("1 producer of zstd-compressed JSON, with fsync")...),
		repeated(consume(1), unsynced, throughputRows("1 consumer")...),
		repeated(consume(8), unsynced, throughputRows("8 independent consumers of 1 partition")...),
		repeated(consumeInGroup, unsyncedWithoutBare,
			throughputRows("a group of 10 consumers that commit every 500 records")...),
		repeated(roundTrip, synced,
			costRow("median produce latency, one record in flight, with fsync", "µs")),
		repeated(undisturbedLatency(1), syncedWithoutBare,
			costRow("p99 produce latency, undisturbed, with fsync", "ms")),
		slow(latencyDuringCleanup, syncedWithoutBare,
			costRow("p99 produce latency during retention, with fsync", "ms"),
			costRow("p99 produce latency during compaction, with fsync", "ms"),
			costRow("duration of that compaction", "s")),
		// Topic creation runs last, because deleting its many files would disturb the other workloads.
		slow(createPartitions, unsyncedWithoutBare,
			costRow("create 1,000 partitions and write to each", "s")),
	}
}

func remoteWorkloads() []workload {
	first := repeated(consume(1), unsynced, throughputRows("1 consumer on another host")...)
	return []workload{first, inLongTurns(first, 3)}
}

func clusterWorkloads() []workload {
	first := oneShot(produce(1, 1, randomValue), topicSettings{apache: minISR2, ours: minISR2},
		throughputRows("1 producer, 3 replicas, defaults (only Logbook fsyncs)")...)
	return []workload{
		first, inLongTurns(first, 3), inLongTurns(first, outlastsPageCache),
		oneShot(produce(1, 1, randomValue), topicSettings{apache: syncedMinISR2, ours: minISR2},
			throughputRows("1 producer, 3 replicas, with fsync")...),
		repeated(undisturbedLatency(2), syncedWithoutBare,
			costRow("p99 produce latency, 2 replicas, undisturbed, with fsync", "ms")),
		slow(latencyDuringCatchUp, syncedWithoutBare,
			costRow("p99 produce latency while a third replica catches up, with fsync", "ms"),
			costRow("duration of that catch-up", "s")),
	}
}

func clientWorkloads() []workload {
	first := repeated(joinAndRead(stream.MemberOptions{}), unsyncedWithoutBare,
		row{name: "join a group and read, copying each record", unit: "MB/s"})
	return []workload{
		first, inLongTurns(first, 3),
		repeated(joinAndRead(stream.MemberOptions{SharedBuffers: true}), unsyncedWithoutBare,
			row{name: "join a group and read, with `SharedBuffers`", unit: "MB/s"}),
	}
}
