package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/wire"
)

// partitionCommand builds a command that takes TOPIC and PARTITION arguments.
func partitionCommand(use, short, long string, run func(cmd *cobra.Command, topic string, partition int) error) *cobra.Command {
	return &cobra.Command{
		Use: use + " TOPIC PARTITION", Short: short, Long: long, Args: checkArgs(func(cmd *cobra.Command, a []string) error {
			return cobra.ExactArgs(2)(cmd, splitPartitionArg(a))
		}),
		RunE: func(cmd *cobra.Command, a []string) error {
			a = splitPartitionArg(a)
			p, err := parsePartition(a[1])
			if err != nil {
				return err
			}
			return run(cmd, a[0], p)
		},
	}
}

func failoverCommand(o *globalFlags) *cobra.Command {
	return partitionCommand("failover", "Elect a new leader for a partition whose leader has failed",
		`Failover elects a new leader in a cluster with the manual controller. It fails if the leader is
alive, or if no replica can lead without losing acknowledged records. With the quorum controller,
elections are automatic and this command only explains why the partition has no leader.`,
		func(cmd *cobra.Command, topic string, p int) error {
			return o.withClient(func(c *client.Client) error {
				f, err := c.Failover(cmd.Context(), topic, p)
				if err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), f, func(w io.Writer) {
					fmt.Fprintf(w, "broker %d leads %s/%d instead of %d, in epoch %d, from offset %d; in sync: %s\n",
						f.New, topic, p, f.Old, f.LeaderEpoch, f.LogEndOffset, formatIDs(f.ISR))
				})
			})
		})
}

func recoverCommand(o *globalFlags) *cobra.Command {
	var id int32
	var check bool
	cmd := partitionCommand("recover", "Bring a replica back into the ISR",
		`Recover truncates a replica where it diverges from the leader, then copies and verifies the missing
records. The truncated records were never acknowledged by the full ISR. With --catch-up it never
truncates, and reports the offset of any divergence instead. The quorum controller's followers
truncate by themselves, so there it waits for that and reports any difference that remains.`,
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
					fmt.Fprintf(w, "broker %d has caught up with the leader of %s/%d\n", id, topic, p)
				})
			})
		})
	cmd.Flags().Int32Var(&id, "replica", 0, "ID of the broker whose replica to recover")
	cmd.Flags().BoolVar(&check, "catch-up", false, "copy missing records without truncating")
	return cmd
}
