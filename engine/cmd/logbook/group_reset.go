package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// resetCmd holds the flags and state of logbook group reset.
type resetCmd struct {
	to       string
	shift    int64
	relative bool // --shift-by was given, possibly as 0
	dry      bool
	// clamped lists the partitions where the requested offset was out of range and the nearest valid offset is used
	// instead.
	clamped []string
}

// resetJSON is a partition's new and previous committed offset.
type resetJSON struct {
	wire.CommitOffset
	Before int64 `json:"before"` // -1 if there was no committed offset
}

func resetCommand(o *globalFlags) *cobra.Command {
	var r resetCmd
	cmd := &cobra.Command{
		Use: "reset NAME [TOPIC[:PARTITION]...]", Short: "Reset a group's committed offsets", Args: checkArgs(cobra.MinimumNArgs(1)),
		SuggestFor: []string{"seek", "rewind", "reset-offsets", "set-offsets", "alter-offsets"},
		Long: `Reset sets a group's committed offsets in the given topics or partitions, and shows the old and new
offsets. By default it resets all partitions of every topic in which the group has a committed
offset. The group must have no members.

Moving back repeats records, and moving forward skips them. A time or an age goes by the records'
timestamps, so it can move the group forward: check with --dry-run.`,
		Example: `  logbook group reset dashboards flights
  logbook group reset dashboards --to 2001-01-31T12:00:00Z --dry-run
  logbook group reset dashboards flights:0 --to 40`,
		RunE: func(cmd *cobra.Command, a []string) error {
			at, err := parsePosition(r.to)
			if err != nil {
				return err
			}
			r.relative = cmd.Flags().Changed("shift-by")
			return o.withLog(cmd, func(c logClient) error {
				changes, err := r.plan(cmd.Context(), c, a[0], a[1:], at)
				if err != nil {
					return err
				}
				if n := len(r.clamped); n > 0 {
					few := strings.Join(r.clamped[:min(n, 3)], ", ")
					if n > 3 {
						few += fmt.Sprintf(" and %d more", n-3)
					}
					fmt.Fprintf(cmd.ErrOrStderr(), "note: the offset is out of range in %s; using the nearest valid offset\n", few)
					if meant := quantity.TimestampHint(at.Offset); meant != "" {
						fmt.Fprintf(cmd.ErrOrStderr(), "note: for a time, write %s\n", meant)
					}
				}
				if !r.dry {
					offsets := map[stream.Partition]int64{}
					for _, x := range changes {
						offsets[stream.Partition{Topic: x.Topic, ID: x.Partition}] = x.Offset
					}
					if err := c.Stream().SetOffsets(cmd.Context(), a[0], offsets); err != nil {
						return err
					}
				}
				return o.print(cmd.OutOrStdout(), changes, func(w io.Writer) {
					fmt.Fprintln(w, "PARTITION\tBEFORE\tNOW")
					for _, x := range changes {
						before := "nothing"
						if x.Before >= 0 {
							before = fmt.Sprint(x.Before)
						}
						fmt.Fprintf(w, "%s/%d\t%s\t%d\n", x.Topic, x.Partition, before, x.Offset)
					}
					if r.dry {
						fmt.Fprintln(w, "nothing was changed: --dry-run")
					}
				})
			})
		},
	}
	cmd.Flags().StringVar(&r.to, "to", "earliest", "new position: "+positionHelp)
	cmd.Flags().Int64Var(&r.shift, "shift-by", 0, "move the committed offsets by this amount; negative rewinds")
	cmd.Flags().BoolVar(&r.dry, "dry-run", false, "show the new offsets without committing them")
	return withRules(cmd, rules{
		connects:    toAnyLog,
		onInterrupt: requestAdvice,
		nonEmpty:    []string{"to"},
		conflicts:   []flagRule{{"shift-by", []string{"to"}, "both set the new offset"}},
	})
}

// plan computes the new offsets, clamping each to its partition's range.
func (r *resetCmd) plan(ctx context.Context, c logClient, group string, wanted []string, at quantity.Position) ([]resetJSON, error) {
	g, err := c.Group(ctx, group)
	if err != nil {
		return nil, err
	}
	before := map[wire.TopicPartition]int64{}
	for _, x := range g.Offsets {
		before[wire.TopicPartition{Topic: x.Topic, Partition: x.Partition}] = x.Offset
	}
	if len(wanted) == 0 {
		if isBlankGroup(g) {
			return nil, &unknownGroupError{name: group}
		}
		for _, x := range g.Offsets {
			wanted = append(wanted, x.Topic)
		}
		wanted = slices.Compact(wanted)
	}
	partitions, err := resolvePartitions(ctx, c, wanted)
	if err != nil {
		return nil, err
	}
	transport := c.Stream().Transport()
	named := map[wire.TopicPartition]bool{}
	partitions = slices.DeleteFunc(partitions, func(p wire.TopicPartition) bool {
		again := named[p]
		named[p] = true
		_, committed := before[p]
		// Skip repeated partitions. With --shift-by, also skip those that have no committed offset to shift.
		return again || r.relative && !committed
	})
	out, nearest := make([]resetJSON, len(partitions)), make([]string, len(partitions))
	if err := schedule.Each(len(partitions), maxConcurrentRequests, func(i int) (err error) {
		p := partitions[i]
		x := resetJSON{Topic: p.Topic, Partition: p.Partition, Before: -1}
		if offset, ok := before[p]; ok {
			x.Before = offset
		}
		bounds, err := browse.Bounds(ctx, transport, stream.Partition{Topic: p.Topic, ID: p.Partition})
		if err != nil {
			return err
		}
		x.Offset = x.Before + r.shift
		if !r.relative {
			if x.Offset, err = query.Resolve(ctx, transport, at, bounds); err != nil {
				return err
			}
		}
		first, end := bounds.Start, bounds.End
		if got := min(max(x.Offset, first), end); got != x.Offset {
			x.Offset = got
			nearest[i] = fmt.Sprintf("%s/%d (%d to %d)", p.Topic, p.Partition, first, end)
		}
		out[i] = x
		return nil
	}); err != nil {
		return nil, err
	}
	r.clamped = slices.DeleteFunc(nearest, func(s string) bool { return s == "" })
	if len(out) == 0 {
		return nil, fmt.Errorf("group %s has no committed offsets in the selected partitions; give a topic and a position with --to", group)
	}
	return out, nil
}

// resolvePartitions expands arguments like flights and flights:0,1 to partitions that exist.
func resolvePartitions(ctx context.Context, c logClient, wanted []string) (partitions []wire.TopicPartition, _ error) {
	for _, p := range parseSelectors(wanted) {
		t, err := c.Topic(ctx, p.topic)
		if err != nil {
			return nil, err
		}
		if !p.single {
			for id := range t.Partitions {
				partitions = append(partitions, wire.TopicPartition{Topic: p.topic, Partition: id})
			}
			continue
		}
		id, err := strconv.Atoi(p.id)
		if err != nil || id < 0 || id >= len(t.Partitions) {
			return nil, &wire.Error{Code: wire.UnknownPartition, Message: fmt.Sprintf("%q: topic %q has partitions 0 to %d", p.id, p.topic, len(t.Partitions)-1)}
		}
		partitions = append(partitions, wire.TopicPartition{Topic: p.topic, Partition: id})
	}
	return partitions, nil
}

// partitionSelector selects a whole topic or one of its partitions.
type partitionSelector struct {
	topic, id string
	single    bool
}

// parseSelectors parses arguments such as flights, flights:0 and flights/0. It accepts comma-separated lists, including
// the flights:0,1 form of kafka-consumer-groups.sh.
func parseSelectors(words []string) (out []partitionSelector) {
	for _, word := range words {
		var last partitionSelector
		for text := range strings.SplitSeq(word, ",") {
			text = strings.TrimSpace(text)
			at := strings.IndexAny(text, ":/")
			switch {
			case text == "":
				continue
			case at >= 0:
				last = partitionSelector{text[:at], text[at+1:], true}
			case last.single && strings.Trim(text, "0123456789") == "":
				last.id = text
			default:
				last = partitionSelector{topic: text}
			}
			out = append(out, last)
		}
	}
	return out
}
