package main

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/metadata"
	"logbook/engine/wire"
)

func moveCommand(o *globalFlags) *cobra.Command {
	var to []int
	var cancel bool
	cmd := partitionCommand("move", "Reassign a partition to other brokers",
		`Move replicates a partition to the given brokers and deletes the other replicas once the new ones
have caught up. The first broker is the preferred leader. The partition stays available throughout;
logbook cluster status shows the progress. A move does not verify the replicas that it keeps.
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
	return cmd
}

func drainCommand(o *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use: "drain BROKER", Short: "Move all partitions from a broker to the others", Args: checkArgs(cobra.ExactArgs(1)),
		Long: `Drain starts reassigning each of a broker's replicas to the live broker with the fewest replicas,
and prints the plan. logbook cluster status shows the progress. A drained broker can be stopped
without affecting clients. Requires the quorum controller.`,
		RunE: withBrokerArg(o, func(cmd *cobra.Command, c *client.Client, id wire.BrokerID) error { return drain(cmd, o, c, id) }),
	}
}

func drain(cmd *cobra.Command, o *globalFlags, c *client.Client, from wire.BrokerID) error {
	r, err := c.Cluster(cmd.Context())
	if err != nil {
		return err
	}
	m, err := c.Metadata(cmd.Context())
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(r.Brokers, func(b wire.ClusterBroker) bool { return b.ID == from }) {
		return usageError{fmt.Errorf(`broker %d does not exist; "logbook cluster status" lists the brokers`, from)}
	}
	load := map[wire.BrokerID]int{}
	for _, b := range r.Brokers {
		if b.ID != from && b.Alive && !b.Fenced && b.Role != string(metadata.DecidesOnly) {
			load[b.ID] = b.Replicas
		}
	}
	moves := []wire.Move{}
	for _, t := range m.Topics {
		for i, p := range t.Partitions {
			at := slices.Index(p.Replicas, from)
			if at < 0 {
				continue
			}
			best := wire.BrokerID(0)
			for _, id := range slices.Sorted(maps.Keys(load)) {
				if !slices.Contains(p.Replicas, id) && (best == 0 || load[id] < load[best]) {
					best = id
				}
			}
			if best == 0 {
				return fmt.Errorf("cannot move %s/%d off broker %d: every live broker already has a replica; add a broker first", t.Name, i, from)
			}
			to := slices.Clone(p.Replicas)
			to[at] = best
			if err := c.Reassign(cmd.Context(), t.Name, i, to...); err != nil {
				return err
			}
			load[best]++
			moves = append(moves, wire.Move{Topic: t.Name, Partition: i, From: p.Replicas, To: to})
		}
	}
	return o.print(cmd.OutOrStdout(), moves, func(w io.Writer) {
		for _, mv := range moves {
			fmt.Fprintf(w, "reassigning %s/%d from %s to %s\n", mv.Topic, mv.Partition, formatIDs(mv.From), formatIDs(mv.To))
		}
		if len(moves) == 0 {
			fmt.Fprintf(w, "broker %d has no replicas\n", from)
		}
	})
}
