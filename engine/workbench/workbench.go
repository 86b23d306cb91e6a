// Package workbench (public API) loads files into topics, and shows records, charts, consumer lag
// and segment files.
//
//	log, err := opener.Open("data") // or logbook://host:9400, or kafka://host:9092
//	result, err := workbench.Load(ctx, log, "flights", "flights.csv", workbench.LoadOptions{Key: "origin", Time: "date"})
//	err = workbench.ShowRecords(ctx, log, "flights", workbench.Query{})
//
// The Show functions display HTML or SVG in a GoNB notebook, and print text to standard output elsewhere. They never
// join a group or commit an offset. Their output is for people, and its layout may change.
package workbench

import (
	"context"
	"fmt"
	"slices"

	"logbook/engine/internal/browse"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	_ "logbook/engine/record/compression" // registers all compression codecs, because other producers may have used any of them
	"logbook/engine/stream"
)

// Log gives access to topics, in a local data directory or on a cluster. *opener.Log, *engine.Engine and
// *stream.Client implement it.
type Log interface {
	Transport() stream.Transport
}

// listRanges returns the current offset range of each given partition, or of every partition if ids is empty.
func listRanges(ctx context.Context, log Log, topic string, ids []int) ([]browse.Range, error) {
	topics, err := log.Transport().Topics(ctx, topic)
	if err != nil {
		return nil, err
	}
	n := topics[0].Partitions
	if ids = slices.Compact(slices.Sorted(slices.Values(ids))); len(ids) == 0 {
		for id := range n {
			ids = append(ids, id)
		}
	} else if ids[0] < 0 || ids[len(ids)-1] >= n {
		return nil, fmt.Errorf("cannot read partitions %v: topic %q has partitions 0 to %d", ids, topic, n-1)
	}
	ranges := make([]browse.Range, len(ids))
	return ranges, schedule.Each(len(ids), browse.Parallelism, func(i int) (err error) {
		ranges[i], err = browse.Bounds(ctx, log.Transport(), stream.Partition{Topic: topic, ID: ids[i]})
		return err
	})
}

// scanRanges calls visit for every record, and shows progress.
func scanRanges(ctx context.Context, log Log, ranges []browse.Range, visit func(partition int, r record.Record)) error {
	progress := newProgressLine()
	defer progress.clear()
	var n int64
	for _, part := range ranges {
		for r, err := range part.Records(ctx, log.Transport()) {
			if err != nil {
				return err
			}
			visit(part.Partition.ID, r)
			if n++; n%progressRecords == 0 {
				progress.update("read " + formatCount(n, "record"))
			}
		}
	}
	return nil
}
