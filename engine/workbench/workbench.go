package workbench

import (
	"context"
	"fmt"
	"slices"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/schedule"
	_ "logbook/engine/record/compression" // other producers may use any codec
	"logbook/engine/stream"
)

// Log gives access to topics, in a local data directory or on a cluster. *opener.Log, *engine.Engine and
// *stream.Client implement it.
type Log interface {
	Transport() stream.Transport
}

// listPartitions returns the given partitions of a topic, or all of them if ids is empty.
func listPartitions(ctx context.Context, log Log, topic string, ids []int) (partitions []stream.Partition, err error) {
	topics, err := log.Transport().Topics(ctx, topic)
	if err != nil {
		return nil, err
	}
	n := topics[0].Partitions
	if len(ids) > 0 && (slices.Min(ids) < 0 || slices.Max(ids) >= n) {
		return nil, fmt.Errorf("cannot read partitions %v: topic %q has partitions 0 to %d", ids, topic, n-1)
	}
	for id := range n {
		if len(ids) == 0 || slices.Contains(ids, id) {
			partitions = append(partitions, stream.Partition{Topic: topic, ID: id})
		}
	}
	return partitions, nil
}

// listRanges returns the current offset range of each given partition, or of every partition if ids is empty.
func listRanges(ctx context.Context, log Log, topic string, ids []int) ([]browse.Range, error) {
	partitions, err := listPartitions(ctx, log, topic, ids)
	if err != nil {
		return nil, err
	}
	ranges := make([]browse.Range, len(partitions))
	return ranges, schedule.Each(len(ranges), browse.Parallelism, func(i int) (err error) {
		ranges[i], err = browse.Bounds(ctx, log.Transport(), partitions[i])
		return err
	})
}
