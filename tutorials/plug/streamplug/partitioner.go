// Package streamplug holds the experiments of lessons 05 and 06, which run a reader's answer against the embedded engine.
// See package plug.
package streamplug

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/vfs"
	"logbook/tutorials/plug"
)

func openEngine(disk *vfs.Mem) *engine.Engine {
	return lab.Must(engine.Open("data", engine.Options{FS: disk, ManualMaintenance: true, Log: commitlog.Options{SegmentBytes: 64 << 10}}))
}

// Partitioner routes 2,000 flights into a topic with lesson 05's function, keyed by airport. A departure board then
// reads one partition after another, and shows the last flight that it has read for each airport.
func Partitioner(partitionFor func(key []byte, n int) int, partitions int) plug.Verdict {
	return plug.Judge(partitionFor, func(name string) plug.Verdict {
		ctx, e := context.Background(), openEngine(vfs.NewMem())
		defer e.Close()
		topic := lab.Must(e.CreateTopic(ctx, "flights", partitions, nil))
		batches, latest := make([][]record.Record, partitions), map[string]time.Time{}
		for _, flight := range lab.Departures(0, 2000) {
			call := fmt.Sprintf("%s(%q, %d)", name, flight.Key, partitions)
			p := plug.Call(call, func() int { return partitionFor(bytes.Clone(flight.Key), partitions) })
			if p < 0 || p >= partitions {
				plug.Stop("%s returns %d, but the topic has partitions 0 to %d", call, p, partitions-1)
			}
			batches[p] = append(batches[p], flight)
			latest[string(flight.Key)] = flight.Timestamp
		}
		for p, batch := range batches {
			if len(batch) > 0 {
				lab.Must(topic.AppendTo(ctx, p, batch...))
			}
		}

		board, keys := map[string]time.Time{}, make([]int, partitions)
		for p := range partitions {
			seen, records := map[string]bool{}, 0
			for r, err := range topic.Records(ctx, p, 0) {
				lab.Check(err)
				board[string(r.Key)], seen[string(r.Key)] = r.Timestamp, true
				records++
			}
			keys[p] = len(seen)
			plug.Notef("partition %d: %4d flights from %3d airports %s", p, records, len(seen), strings.Repeat("█", (records+39)/40))
		}
		outdated := 0
		for airport, at := range latest {
			if !board[airport].Equal(at) {
				outdated++
			}
		}
		share := len(latest) / partitions
		switch {
		case outdated > 0:
			return plug.Damage("the board shows an outdated flight for %d of %d airports", outdated, len(latest))
		case share >= 15 && (slices.Min(keys) < share/4 || slices.Max(keys) > 2*share): // a smaller share varies that much by chance
			return plug.Damage("the load is uneven: partitions have from %d to %d airports, where %d is fair", slices.Min(keys), slices.Max(keys), share)
		}
		return plug.OK("the board shows the latest flight for all %d airports", len(latest))
	})
}
