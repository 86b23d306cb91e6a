package main

import (
	"cmp"
	"errors"

	"github.com/spf13/cobra"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/clients/relay"
	"logbook/engine/internal/clients/sink"
	"logbook/engine/internal/defaults"
	"logbook/engine/stream"
)

var errUnfinishedLine = &hintedError{
	errors.New("the output file does not end in a newline, so the first record would continue its last line"),
	exitFailed,
	"remove that line if a write was cut short; otherwise add a newline, with: echo >> FILE",
}

// consumeInGroup reads as a member of a consumer group.
func (c *consumeCmd) consumeInGroup(cmd *cobra.Command, cl logClient, topics []string) error {
	ctx := cmd.Context()
	if c.matcher.HasFilter() {
		c.notef("--group also commits the records that do not match, so group %s will skip them; "+
			"to look without committing, use --from-group %[1]s", c.group)
	}

	opt := stream.MemberOptions{Topics: topics, SharedBuffers: true}
	switch {
	case c.begin.Kind == "latest" || c.reset == "latest":
		opt.Reset = stream.ResetToLatest
	case c.reset == "earliest":
		opt.Reset = stream.ResetToEarliest
	}
	m, err := cl.Stream().JoinGroup(ctx, c.group, opt)
	if err != nil {
		return err
	}
	defer m.Close()

	var candidate query.Record
	r := relay.Relay{
		Member: m, Out: c.out, Patience: cmp.Or(c.o.timeout, defaults.RetryTimeout),
		Print: func(d stream.Delivered) (more bool, _ error) {
			candidate = query.Record{Delivered: d}
			if err := c.printIfMatch(ctx, &candidate); err != nil {
				return false, without(err, errCountReached)
			}
			return true, nil
		},
		Warn: func(err error) { c.notef("group %s may get some records again: %v", c.group, err) },
	}
	err = r.Run(ctx)

	if out, ok := cmd.OutOrStdout().(*output); ok && errors.Is(err, sink.ErrNoReader) {
		out.setError(sink.ErrNoReader) // which ends the command as quietly as a write to that pipe
	}
	if gone, ok := errors.AsType[*stream.OutOfRangeError](err); ok {
		return errors.Join(c.explainOutOfRange(cmd, cl.Stream().Transport(), m, gone), without(err, gone))
	}
	if errors.Is(err, relay.ErrUnread) {
		return &hintedError{err, exitFailed, "read the output while the command runs; for a slow reader, raise --timeout"}
	}
	return err
}
