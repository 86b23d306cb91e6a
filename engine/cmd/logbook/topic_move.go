package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/wire"
)

func moveCommand(o *globalFlags) *cobra.Command {
	var to []int
	var cancel bool
	cmd := partitionCommand("move", "Reassign a partition to other brokers",
		`Move replicates a partition to the given brokers and deletes the other replicas once the new ones
have caught up. The partition stays available throughout; logbook cluster status shows the progress.
A move that adds no replica first reads those that it keeps, and has a corrupt one copied again.
Requires the quorum controller.`,
		func(cmd *cobra.Command, topic string, p int) error {
			if cancel == (len(to) > 0) {
				return usageError{fmt.Errorf("give exactly one of --to and --cancel")}
			}
			ids := []wire.BrokerID{}
			for _, id := range to {
				ids = append(ids, wire.BrokerID(id))
			}
			if err := o.withClient(func(c *client.Client) error { return c.Reassign(cmd.Context(), topic, p, ids...) }); err != nil {
				return err
			}
			return o.print(cmd.OutOrStdout(), wire.Reassign{Topic: topic, Partition: p, Replicas: ids}, func(io.Writer) {})
		})
	cmd.Example = "  logbook topic move flights 0 --to 2,3,4\n  logbook topic move flights 0 --cancel"
	cmd.Flags().IntSliceVar(&to, "to", nil, "comma-separated broker IDs, with the preferred leader first")
	cmd.Flags().BoolVar(&cancel, "cancel", false, "cancel a reassignment in progress")
	return withRules(cmd, rules{connects: toAnyLog, onInterrupt: requestAdvice})
}
