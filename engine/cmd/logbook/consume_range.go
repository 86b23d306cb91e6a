package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/failure"
	"logbook/engine/internal/schedule"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// explainOutOfRange returns the error for a member that cannot go on. Its command resets each of
// the member's partitions that is out of range, and no other.
func (c *consumeCmd) explainOutOfRange(cmd *cobra.Command, t stream.Transport, m *stream.Member, first *stream.OutOfRangeError) error {
	if at, ok := rewoundCommit(cmd.Context(), t, c.group, first); ok {
		err := fmt.Errorf("group %s: %s has lost its records from offset %d on, which this command had read",
			c.group, first.Partition, first.After)
		return &hintedError{err, exitFailed, fmt.Sprintf("run the command again; the group continues at offset %d", at)}
	}

	others := slices.DeleteFunc(m.Assignment(), func(p stream.Partition) bool { return p == first.Partition })
	all := append(findOutOfRange(cmd.Context(), t, c.group, others), first)
	slices.SortFunc(all, func(a, b *stream.OutOfRangeError) int { return a.Partition.Compare(b.Partition) })

	args := []string{c.group}
	var behind, ahead []wire.TopicPartition
	for _, e := range all {
		p := wire.TopicPartition{Topic: e.Partition.Topic, Partition: e.Partition.ID}
		args = append(args, fmt.Sprintf("%s:%d", p.Topic, p.Partition))
		if e.Position < e.First {
			behind = append(behind, p)
		} else {
			ahead = append(ahead, p)
		}
	}

	var lines []string
	if len(behind) > 0 {
		lines = append(lines, "the group is behind the log start of "+formatPartitions(behind)+
			", where unread records may have been deleted")
	}
	if len(ahead) > 0 {
		lines = append(lines, "the group is beyond the end of "+formatPartitions(ahead)+
			", where the next command repeats the records that it has read")
	}
	lines = append(lines,
		fmt.Sprintf("to go on from the oldest remaining record, stop the group's members and %s %s",
			c.o.runPrompt(cmd), c.o.printedCommand(cmd, "group reset", args, "--to", "earliest")),
		"with --to latest instead, the group skips the remaining records there, even unread ones")

	err := fmt.Errorf("group %s: offset %d of %s is out of range (%d to %d)",
		c.group, first.Position, first.Partition, first.First, first.After-1)
	return &hintedError{err, exitFailed, strings.Join(lines, "\n  ")}
}

// rewoundCommit returns the group's commit if only the member is beyond the end of a partition, as
// after the broker has rewound the group.
func rewoundCommit(ctx context.Context, t stream.Transport, group string, e *stream.OutOfRangeError) (int64, bool) {
	ctx, cancel := context.WithTimeout(ctx, suggestionTimeout)
	defer cancel()

	committed, _ := t.Committed(ctx, group) // without it, the general advice applies
	at, ok := committed[e.Partition]
	return at, ok && e.Position > e.After && e.First <= at && at <= e.After
}

// findOutOfRange returns those of the partitions whose committed offsets cannot be fetched because
// they are out of range. It omits any that it cannot check, which the group's next run reports.
func findOutOfRange(ctx context.Context, t stream.Transport, group string, ps []stream.Partition) []*stream.OutOfRangeError {
	ctx, cancel := context.WithTimeout(ctx, suggestionTimeout)
	defer cancel()

	committed, err := t.Committed(ctx, group)
	if err != nil {
		return nil
	}

	found := make([]*stream.OutOfRangeError, len(ps))
	_ = schedule.Each(len(ps), maxConcurrentRequests, func(i int) error {
		offset, ok := committed[ps[i]]
		if !ok {
			return nil
		}

		_, err := t.Fetch(ctx, stream.Fetch{Partition: ps[i], Offset: offset, MaxBytes: 1})
		if e, ok := errors.AsType[*failure.Error](err); ok && e.Code == failure.OutOfRange {
			found[i] = &stream.OutOfRangeError{
				Partition: ps[i], Position: offset, First: e.LogStartOffset, After: e.LogEndOffset,
			}
		}
		return nil
	})
	return slices.DeleteFunc(found, func(e *stream.OutOfRangeError) bool { return e == nil })
}
