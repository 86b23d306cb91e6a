package browse

import (
	"context"
	"slices"

	"logbook/engine/stream"
)

// Parallelism is how many partitions are queried at once.
const Parallelism = 32

// DescribeGroup describes a consumer group for display. The result's Offsets field also lists the partitions that have
// no committed offset yet.
func DescribeGroup(ctx context.Context, t stream.Transport, name string) (stream.Group, error) {
	g, err := stream.New(t).DescribeGroup(ctx, name)
	g.Offsets, g.Uncommitted = append(g.Offsets, g.Uncommitted...), nil
	slices.SortFunc(g.Offsets, func(a, b stream.GroupOffset) int { return a.Partition.Compare(b.Partition) })
	return g, err
}
