// Package datacompat dumps a log's contents as text, for compatibility tests that open data from earlier versions
// (testdata/stored).
package datacompat

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"logbook/engine/stream"
)

// Log dumps all topics with their settings and readable records, and all committed offsets.
func Log(ctx context.Context, w io.Writer, c *stream.Client) error {
	names, err := c.Topics(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		t, err := c.Topic(ctx, name)
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "topic %s by %s%s\n", name, t.Partitioner().Name(), formatSettings(t.Settings()))
		for p := range t.Partitions() {
			start, end, err := t.Offsets(ctx, p)
			if err != nil {
				return err
			}
			if err := Records(w, fmt.Sprintf("%s/%d", name, p), start, end, t.Records(ctx, p, start)); err != nil {
				return err
			}
		}
	}
	groups, err := c.Groups(ctx)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(slices.Values(groups)) { // sort for a stable dump, since the names come from several coordinators
		offsets, err := c.Transport().Committed(ctx, name)
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "group %s", name)
		for _, p := range slices.SortedFunc(maps.Keys(offsets), stream.Partition.Compare) {
			fmt.Fprintf(w, " %s=%d", p, offsets[p])
		}
		fmt.Fprintln(w)
	}
	return nil
}

func formatSettings(of map[string]string) (out string) {
	for _, name := range slices.Sorted(maps.Keys(of)) {
		out += " " + name + "=" + of[name]
	}
	return out
}
