package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/failure"
	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// trimResult is a partition's log start offset before and after "logbook topic trim" deletes records.
type trimResult struct {
	wire.TopicPartition
	Before int64 `json:"before"`
	Start  int64 `json:"log_start"`
}

func trimTopicCommand(o *globalFlags) *cobra.Command {
	var before string
	var dryRun bool
	cmd := &cobra.Command{
		Use: "trim TOPIC[:PARTITION]", Short: "Delete a topic's oldest records, or empty it", Args: checkArgs(cobra.ExactArgs(1)),
		SuggestFor: []string{"purge", "truncate", "clear", "empty", "delete-records"},
		Long: `Trim deletes the records before a position in each partition, and cannot be undone. The topic keeps
its settings, and offsets are not reused. Trim refuses a topic with cleanup.policy=compact, and
succeeds only when no replica that may be elected still has the records. If it fails partway, it
prints the commands that finish it.`,
		Example: "  logbook topic trim flights --before end\n  logbook topic trim flights:0 --before 7d --dry-run",
		RunE: func(cmd *cobra.Command, a []string) error {
			if before == "" {
				return usageError{errors.New(`--before is required; to delete all records, pass "--before end"`)}
			}
			at, err := parsePosition(before)
			if err != nil {
				return err
			}
			return o.withLog(cmd, func(c logClient) error {
				ctx, transport := cmd.Context(), c.Stream().Transport()
				partitions, err := resolvePartitions(ctx, c, a)
				if err != nil {
					return err
				}
				plan := make([]trimResult, len(partitions))
				err = schedule.Each(len(plan), maxConcurrentRequests, func(i int) (err error) {
					plan[i], err = planTrim(ctx, transport, partitions[i], at)
					if err == nil && dryRun {
						// No record precedes offset 0, but the broker refuses this as it would the plan.
						err = applyTrim(ctx, transport, trimResult{TopicPartition: partitions[i]})
					}
					return err
				})
				if err == nil && !dryRun {
					err = o.applyTrimPlan(cmd, transport, plan)
				}
				if err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), plan, func(w io.Writer) {
					fmt.Fprintln(w, "PARTITION\tOLD START\tNEW START")
					for _, x := range plan {
						fmt.Fprintf(w, "%s/%d\t%d\t%d\n", x.Topic, x.Partition, x.Before, x.Start)
					}
					if dryRun {
						fmt.Fprintln(w, "nothing was changed: --dry-run")
					}
				})
			})
		},
	}
	cmd.Flags().StringVar(&before, "before", "", "first position to keep: "+positionHelp)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show the new start offsets, and change nothing")
	return withRules(cmd, rules{connects: toAnyLog, deletes: true, onInterrupt: requestAdvice})
}

func planTrim(ctx context.Context, t stream.Transport, p wire.TopicPartition, at quantity.Position) (trimResult, error) {
	bounds, err := browse.Bounds(ctx, t, stream.Partition{Topic: p.Topic, ID: p.Partition})
	if err != nil {
		return trimResult{}, err
	}
	written, writtenErr := t.Offset(ctx, bounds.Partition, stream.HighWatermark, time.Time{})
	if at.Kind == "latest" && writtenErr == nil {
		bounds.End = written // "--before end" deletes up to the high watermark, not just the last stable offset
	}
	start, err := query.Resolve(ctx, t, at, bounds)
	switch {
	case err != nil || at.Kind != "offset" || start <= bounds.End:
	case writtenErr == nil && start <= written:
		err = fmt.Errorf("%v has an open transaction before offset %d; nothing was deleted; "+
			"run the command again when the transaction has ended", bounds.Partition, start)
	default:
		err = fmt.Errorf("offset %d is beyond the end of %v, which is %d; nothing was deleted", start, bounds.Partition, bounds.End)
	}
	return trimResult{TopicPartition: p, Before: bounds.Start, Start: max(start, bounds.Start)}, err
}

// applyTrimPlan trims the partitions. If it fails or is interrupted, its error has the commands
// that finish the plan. They give offsets, because a position such as "end" moves on.
func (o *globalFlags) applyTrimPlan(cmd *cobra.Command, t stream.Transport, plan []trimResult) error {
	done := make([]bool, len(plan))
	err := schedule.Each(len(plan), maxConcurrentRequests, func(i int) error {
		err := applyTrim(cmd.Context(), t, plan[i])
		done[i] = err == nil
		return err
	})
	if err == nil {
		return nil
	}

	var commands []string
	for i, x := range plan {
		if !done[i] && x.Start > x.Before {
			args := []string{fmt.Sprintf("%s:%d", x.Topic, x.Partition)}
			commands = append(commands, o.printedCommand(cmd, "topic trim", args, "--before", fmt.Sprint(x.Start)))
		}
	}
	code, hint := classifyError(err)
	// The offsets would not fit a recreated topic, and a refused trim would be refused again.
	if len(commands) == 0 || code == exitUnknown || errors.Is(err, failure.BadRequest) {
		return err
	}

	advice := "to finish the trim without deleting newer records, " + o.runPrompt(cmd) +
		"\n    " + strings.Join(commands, "\n    ")
	if hint != "" {
		hint += "\n  "
	}
	return unfinishedError{&hintedError{err, code, hint + advice}, advice}
}

func applyTrim(ctx context.Context, t stream.Transport, x trimResult) error {
	p := stream.Partition{Topic: x.Topic, ID: x.Partition}
	start, err := t.DeleteRecords(ctx, p, x.Start)
	if err == nil && start < x.Start {
		err = fmt.Errorf("records were deleted only up to offset %d instead of %d; wait until all replicas are in sync", start, x.Start)
	}
	if err != nil {
		return fmt.Errorf("cannot trim %v: %w", p, err)
	}
	return nil
}
