package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/internal/broker/topicconfig"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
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

	total := pluralize(offsets, "offset") + "; " + quantity.FormatSize(bytes) + " per replica"
	if unknown > 0 {
		total += ", not counting " + pluralize(unknown, "unknown partition")
	}
	return total
}

// printSettings prints the topic's own settings as name=value, then the inherited ones with their source.
func printSettings(w io.Writer, t wire.Topic) {
	inherited := "inherited settings:\n"
	for _, s := range topicconfig.FilterForDisplay(t.Effective) {
		note := ""
		if s.Note != "" {
			note = " (" + s.Note + ")"
		}
		if s.Source == topic.SourceTopic {
			fmt.Fprintf(w, "%s=%s%s\n", s.Name, s.Value, note)
		} else {
			inherited += fmt.Sprintf("  %s=%s\t%s%s\n", s.Name, s.Value, s.Source, note)
		}
	}
	fmt.Fprint(w, inherited)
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

func statusCommand(o *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use: "status TOPIC [PARTITION]", Short: "Show the role, log end offset and lag of each replica", Args: checkArgs(cobra.RangeArgs(1, 2)),
		RunE: func(cmd *cobra.Command, a []string) error {
			a = splitPartitionArg(a)
			only := -1
			if len(a) > 1 {
				var err error
				if only, err = parsePartition(a[1]); err != nil {
					return err
				}
			}
			return o.withClient(func(c *client.Client) error {
				from, to := only, only+1
				if only < 0 {
					t, err := c.Topic(cmd.Context(), a[0])
					if err != nil {
						return err
					}
					from, to = 0, len(t.Partitions)
				}
				all := make([]wire.StatusReply, to-from)
				failed := schedule.Each(len(all), maxConcurrentRequests, func(i int) (err error) {
					all[i], err = c.Status(cmd.Context(), a[0], from+i)
					return err
				})
				if failed != nil {
					return failed
				}
				for i, s := range all {
					if err := o.print(cmd.OutOrStdout(), s, func(w io.Writer) { printStatus(w, a[0], from+i, s) }); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
}

func printStatus(w io.Writer, topic string, p int, s wire.StatusReply) {
	fmt.Fprintf(w, "%s/%d: leader %s, epoch %d, high watermark %d\n", topic, p, formatLeader(s.Leader), s.LeaderEpoch, s.HighWatermark)
	fmt.Fprintln(w, "BROKER\tROLE\tIN SYNC\tLOG END\tLAG\tPROBLEM")
	for _, r := range s.Replicas {
		end, lag := "unknown", "unknown"
		if r.Known {
			end = fmt.Sprint(r.LogEndOffset)
		}
		if r.HasLag {
			lag = fmt.Sprint(r.Lag)
		}
		fmt.Fprintf(w, "%d\t%s\t%v\t%s\t%s\t%s\n", r.Broker, r.Role, r.InSync, end, lag, r.Problem)
	}
}
