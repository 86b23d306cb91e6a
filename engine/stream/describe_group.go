package stream

import (
	"context"
	"slices"
	"time"

	"logbook/engine/internal/schedule"
)

// lagTimeout limits the offset lookups with which DescribeGroup computes lag, so that a leaderless partition cannot
// stall the call.
const lagTimeout = 10 * time.Second

// DescribeGroup returns a group's members, assignments, committed offsets and lag. The total lag is the sum over
// Group.Offsets and Group.Uncommitted. Lag is measured to the high watermark, so it includes the records behind an
// open transaction.
//
// Errors: failure.BadRequest, failure.Unavailable, ErrClosed.
func (c *Client) DescribeGroup(ctx context.Context, name string) (Group, error) {
	if c.isClosed() {
		return Group{}, ErrClosed
	}
	g, err := c.t.DescribeGroup(ctx, name)
	// Apache Kafka does not report the lag of partitions without a committed offset, so compute it here.
	if err == nil && len(g.Uncommitted) == 0 {
		g.Uncommitted, err = c.listUncommitted(ctx, g)
	}
	return g, c.mapClosed(err)
}

// listUncommitted computes Group.Uncommitted from the topics' metadata and offsets.
func (c *Client) listUncommitted(ctx context.Context, g Group) ([]GroupOffset, error) {
	committed, subscribed := map[Partition]bool{}, map[string]bool{}
	for _, o := range g.Offsets {
		committed[o.Partition], subscribed[o.Partition.Topic] = true, true
	}
	for _, assigned := range g.Members {
		for _, p := range assigned {
			subscribed[p.Topic] = true
		}
	}
	topics, err := c.t.Topics(ctx) // list all topics, because asking by name fails if one has been deleted
	if err != nil {
		return nil, err
	}
	var out []GroupOffset
	for _, t := range topics {
		for id := range t.Partitions {
			if p := (Partition{Topic: t.Name, ID: id}); subscribed[t.Name] && !committed[p] {
				out = append(out, GroupOffset{Partition: p, Offset: -1, HighWatermark: -1, Lag: -1})
			}
		}
	}
	slices.SortFunc(out, func(a, b GroupOffset) int { return a.Partition.Compare(b.Partition) })
	lookup, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	return out, schedule.Each(len(out), offsetConcurrency, func(i int) error {
		start, startErr := c.t.Offset(lookup, out[i].Partition, Earliest, time.Time{})
		end, endErr := c.t.Offset(lookup, out[i].Partition, HighWatermark, time.Time{})
		if startErr == nil && endErr == nil { // the lag can be computed only if both lookups succeed
			out[i].HighWatermark, out[i].Lag = end, end-start
		}
		return ctx.Err()
	})
}
