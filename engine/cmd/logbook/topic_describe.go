package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/internal/broker/topicconfig"
	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
	"logbook/engine/opener"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// partitionJSON is a partition's metadata, with the offsets and size that its leader reports.
type partitionJSON struct {
	wire.Partition
	First int64 `json:"log_start"` // -1 if the leader is unavailable
	End   int64 `json:"high_watermark"`
	Bytes int64 `json:"bytes"`
}

// describedTopic is the output of topic describe --json.
type describedTopic struct {
	wire.Topic
	Partitions []partitionJSON `json:"partitions"`
}

func describeTopicCommand(o *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use: "describe NAME", Short: "Show a topic's partitions, leaders, replicas, offsets, sizes and effective settings",
		Args: checkArgs(cobra.ExactArgs(1)), SuggestFor: []string{"show", "info", "size"},
		RunE: func(cmd *cobra.Command, a []string) error {
			return o.withClient(func(c *client.Client) error {
				m, err := c.Metadata(cmd.Context(), a[0])
				if err != nil {
					return err
				}
				t := describedTopic{Topic: m.Topics[0], Partitions: make([]partitionJSON, len(m.Topics[0].Partitions))}
				if t.Effective, err = c.EffectiveSettings(cmd.Context(), a[0]); err != nil {
					return err
				}
				err = schedule.Each(len(t.Partitions), maxConcurrentRequests, func(i int) error {
					t.Partitions[i] = describePartition(cmd.Context(), c, a[0], i, m.Topics[0].Partitions[i])
					return cmd.Context().Err()
				})
				if err != nil {
					return err
				}

				return o.print(cmd.OutOrStdout(), t, func(w io.Writer) {
					fmt.Fprintln(w, "PARTITION\tLEADER\tEPOCH\tREPLICAS\tIN SYNC\tFIRST\tEND\tSIZE")
					for i, p := range t.Partitions {
						first, end, size := "unknown", "unknown", "unknown"
						if p.First >= 0 {
							first, end, size = fmt.Sprint(p.First), fmt.Sprint(p.End), quantity.FormatSize(p.Bytes)
						}
						fmt.Fprintf(w, "%s/%d\t%s\t%d\t%s\t%s\t%s\t%s\t%s\n",
							a[0], i, formatLeader(p.Leader), p.LeaderEpoch, formatIDs(p.Replicas), formatIDs(p.ISR), first, end, size)
					}
					fmt.Fprintln(w, formatTotal(t.Partitions))
					printSettings(w, t.Topic)
				})
			})
		},
	}
}

// formatTotal sums the offsets and sizes of the partitions, and says if some are unknown.
func formatTotal(partitions []partitionJSON) string {
	var offsets, bytes, unknown int64
	for _, p := range partitions {
		if p.First < 0 {
			unknown++
			continue
		}
		offsets += p.End - p.First
		bytes += p.Bytes
	}

	total := quantity.Count(offsets, "offset") + "; " + quantity.FormatSize(bytes) + " per replica"
	if unknown > 0 {
		total += ", not counting " + quantity.Count(unknown, "unknown partition")
	}
	return total
}

// printSettings prints the topic's own settings as name=value, then the inherited ones with their source.
func printSettings(w io.Writer, t wire.Topic) {
	var inherited strings.Builder
	inherited.WriteString("inherited settings:\n")
	for _, s := range topicconfig.FilterForDisplay(t.Effective) {
		note := ""
		if s.Note != "" {
			note = " (" + s.Note + ")"
		}
		if s.Source == topic.SourceTopic {
			fmt.Fprintf(w, "%s=%s%s\n", s.Name, s.Value, note)
		} else {
			fmt.Fprintf(&inherited, "  %s=%s\t%s%s\n", s.Name, s.Value, s.Source, note)
		}
	}
	fmt.Fprint(w, inherited.String())
}

// maxConcurrentRequests limits how many partitions a command queries in parallel.
const maxConcurrentRequests = 32

// describePartition asks a partition's leader for its offsets and size.
func describePartition(ctx context.Context, c *client.Client, topic string, id int, p wire.Partition) partitionJSON {
	out := partitionJSON{Partition: p, First: -1, End: -1, Bytes: -1}
	if p.Leader == 0 {
		return out
	}
	s, err := c.Status(ctx, topic, id)
	if err != nil {
		return out // if the leader does not respond, show the partition without its offsets and size
	}
	for _, r := range s.Replicas {
		if r.Broker == s.Leader && r.Known && s.HighWatermark >= 0 { // a negative high watermark means that the log is offline
			out.First, out.End, out.Bytes = r.LogStartOffset, s.HighWatermark, s.Bytes
		}
	}
	return out
}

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
	return withRules(cmd, rules{connects: toAnyLog})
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
