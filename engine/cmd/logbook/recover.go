package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/wire"
)

func recoverCommand(o *globalFlags) *cobra.Command {
	var id int32
	var check bool
	cmd := partitionCommand("recover", "Bring a replica back into the ISR",
		`Recover truncates a replica where it diverges from the leader, then copies and verifies the missing
records. An in-sync replica that differs is only reported, because compaction causes that too. A
missing log is copied from the leader. Without a leader, it is replaced by an empty log if every
replica is running and none has records. The partition's groups must then have no members, and are
rewound to offset 0.`,
		func(cmd *cobra.Command, topic string, p int) error {
			if id <= 0 {
				return usageError{fmt.Errorf("--replica is required: give the ID of the broker to recover")}
			}
			return o.withClient(func(c *client.Client) error {
				run := c.Recover
				if check {
					run = c.CatchUp
				}
				if err := run(cmd.Context(), wire.BrokerID(id), topic, p); err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), map[string]any{"broker": id, "topic": topic, "partition": p}, func(w io.Writer) {
					status, err := c.Status(cmd.Context(), topic, p)
					if err == nil && !slices.ContainsFunc(status.Replicas, mayHoldRecords) {
						fmt.Fprintf(cmd.ErrOrStderr(), "note: %s/%d is empty on every replica\n", topic, p)
					}
					fmt.Fprintf(w, "broker %d has caught up with the leader of %s/%d\n", id, topic, p)
				})
			})
		})
	cmd.Flags().Int32Var(&id, "replica", 0, "ID of the broker whose replica to recover")
	cmd.Flags().BoolVar(&check, "catch-up", false, "copy missing records without truncating")
	return withRules(cmd, rules{
		deletes:     true, // it truncates a replica
		onInterrupt: requestAdvice,
	})
}

func mayHoldRecords(r wire.ReplicaStatus) bool { return !r.Known || r.LogEndOffset > 0 }
