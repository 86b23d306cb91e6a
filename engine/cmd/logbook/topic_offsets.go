package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/schedule"
	"logbook/engine/opener"
	"logbook/engine/stream"
)

// describeAnyTopicCommand builds "logbook topic describe", which works on Logbook brokers, a Kafka cluster or a local
// data directory. For the last two, it shows only offsets and settings.
func describeAnyTopicCommand(o *globalFlags) *cobra.Command {
	cmd := describeTopicCommand(o)
	native := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, a []string) error {
		if o.targetKind() == opener.Brokers {
			return native(cmd, a)
		}
		return o.withLog(cmd, func(c logClient) error { return describeOffsets(cmd, o, c, a[0]) })
	}
	return cmd
}

func describeOffsets(cmd *cobra.Command, o *globalFlags, c logClient, name string) error {
	ctx, s := cmd.Context(), c.Stream()
	t, err := c.Topic(ctx, name)
	if err != nil {
		return err
	}
	settings, err := browse.Settings(ctx, s, name)
	if err != nil {
		return err
	}
	out := describedTopic{Topic: t, Partitions: make([]partitionJSON, len(t.Partitions))}
	if err := schedule.Each(len(out.Partitions), maxConcurrentRequests, func(i int) error {
		p := stream.Partition{Topic: name, ID: i}
		r, err := browse.Bounds(ctx, s.Transport(), p)
		if err == nil { // the readable range ends at an open transaction, below the high watermark
			r.End, err = s.Transport().Offset(ctx, p, stream.HighWatermark, time.Time{})
		}
		out.Partitions[i] = partitionJSON{First: r.Start, End: r.End, Bytes: -1}
		return err
	}); err != nil {
		return err
	}
	return o.print(cmd.OutOrStdout(), out, func(w io.Writer) {
		fmt.Fprintln(w, "PARTITION\tFIRST\tEND")
		for i, p := range out.Partitions {
			fmt.Fprintf(w, "%s/%d\t%d\t%d\n", name, i, p.First, p.End)
		}
		for _, setting := range slices.Sorted(maps.Keys(settings)) {
			fmt.Fprintf(w, "%s=%s\n", setting, settings[setting])
		}
	})
}
