package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/stream"
)

// workload is a measurement that fills one or more rows of the result table.
type workload struct {
	run      measurement
	settings topicSettings
	rows     []row
	slow     bool // each turn needs its own setup, so there are fewer rounds
}

// measurement sets up a workload, reports its turns to the trial, and cleans up.
type measurement func(context.Context, trial) error

func repeated(run measurement, settings topicSettings, rows ...row) workload {
	return workload{run: run, settings: settings, rows: rows}
}

// oneShot returns a workload that uses up its topic in one turn.
func oneShot(
	measure func(context.Context, trial) ([]float64, error), settings topicSettings, rows ...row,
) workload {
	run := func(ctx context.Context, t trial) error {
		t.quiesce()
		values, err := measure(ctx, t)
		if err == nil {
			t.report(values)
		}
		return err
	}
	return workload{run: run, settings: settings, rows: rows, slow: true}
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
	compressed := func(codec kgo.CompressionCodec) measurement {
		return produce(1, 1, jsonValue, kgo.ProducerBatchCompression(codec))
	}
	return []workload{
		repeated(onePartition, synced, throughputRows("1 producer on 1 partition, with fsync")...),
		repeated(onePartition, unsynced, throughputRows("1 producer on 1 partition, no fsync")...),
		repeated(manyPartitions, synced, throughputRows("8 producers on 64 partitions, with fsync")...),
		repeated(withMemory(manyPartitions), unsynced, append(
			throughputRows("8 producers on 64 partitions, no fsync"),
			costRow("↳ resident memory of the broker", "MB"))...),
		repeated(compressed(kgo.Lz4Compression()), syncedWithoutBare,
			throughputRows("1 producer of lz4-compressed JSON, with fsync")...),
		repeated(compressed(kgo.ZstdCompression()), syncedWithoutBare,
			throughputRows("1 producer of zstd-compressed JSON, with fsync")...),
		repeated(consume(1), unsynced, throughputRows("1 consumer")...),
		repeated(consume(8), unsynced, throughputRows("8 independent consumers of 1 partition")...),
		repeated(consumeInGroup, unsyncedWithoutBare,
			throughputRows("a group of 10 consumers that commit every 500 records")...),
		repeated(roundTrip, synced,
			costRow("median produce latency, one record in flight, with fsync", "µs")),
		repeated(undisturbedLatency(1), syncedWithoutBare,
			costRow("p99 produce latency, undisturbed, with fsync", "ms")),
		oneShot(latencyDuringCleanup, syncedWithoutBare,
			costRow("p99 produce latency during retention, with fsync", "ms"),
			costRow("p99 produce latency during compaction, with fsync", "ms"),
			costRow("duration of that compaction", "s")),
		// Topic creation runs last, because deleting its many files would disturb the other workloads.
		oneShot(createPartitions, unsyncedWithoutBare,
			costRow("create 1,000 partitions and write to each", "s")),
	}
}

func remoteWorkloads() []workload {
	return []workload{repeated(consume(1), unsynced, throughputRows("1 consumer on another host")...)}
}

func clusterWorkloads() []workload {
	return []workload{
		repeated(produce(1, 1, randomValue), topicSettings{apache: minISR2, ours: minISR2},
			throughputRows("1 producer, 3 replicas, defaults (only Logbook fsyncs)")...),
		repeated(produce(1, 1, randomValue), topicSettings{apache: syncedMinISR2, ours: minISR2},
			throughputRows("1 producer, 3 replicas, with fsync")...),
		repeated(undisturbedLatency(2), syncedWithoutBare,
			costRow("p99 produce latency, 2 replicas, undisturbed, with fsync", "ms")),
		oneShot(latencyDuringCatchUp, syncedWithoutBare,
			costRow("p99 produce latency while a third replica catches up, with fsync", "ms"),
			costRow("duration of that catch-up", "s")),
	}
}

func clientWorkloads() []workload {
	return []workload{
		repeated(joinAndRead(stream.MemberOptions{}), unsyncedWithoutBare,
			row{name: "join a group and read, copying each record", unit: "MB/s"}),
		repeated(joinAndRead(stream.MemberOptions{SharedBuffers: true}), unsyncedWithoutBare,
			row{name: "join a group and read, with `SharedBuffers`", unit: "MB/s"}),
	}
}
