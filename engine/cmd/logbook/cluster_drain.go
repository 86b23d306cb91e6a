package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/metadata"
	"logbook/engine/wire"
)

func drainCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use: "drain BROKER", Short: "Move all partitions from a broker to the others", Args: checkArgs(cobra.ExactArgs(1)),
		Long: `Drain starts reassigning each of a broker's replicas to the live broker with the fewest replicas,
and prints the moves that it started, even if it then fails. Wait until logbook cluster status lists
no move. A drained broker still gets new replicas, so take it out with logbook cluster remove before
you stop it or drain another. Requires the quorum controller.`,
		RunE: withBrokerArg(o, func(cmd *cobra.Command, c *client.Client, id wire.BrokerID) error { return drain(cmd, o, c, id) }),
	}, rules{onInterrupt: requestAdvice})
}

// drain prints the moves that it starts. They go on after a failure, so it prints them then too.
func drain(cmd *cobra.Command, o *globalFlags, c *client.Client, from wire.BrokerID) error {
	moves, err := startDrain(cmd.Context(), c, from)
	if err != nil && len(moves) == 0 {
		return err
	}

	printErr := o.print(cmd.OutOrStdout(), moves, func(w io.Writer) {
		for _, mv := range moves {
			fmt.Fprintf(w, "reassigning %s/%d from %s to %s\n", mv.Topic, mv.Partition, formatIDs(mv.From), formatIDs(mv.To))
		}
		if len(moves) == 0 {
			fmt.Fprintf(w, "broker %d has no replicas\n", from)
		}
	})
	return cmp.Or(err, printErr)
}

// startDrain starts a move for each of a broker's replicas, and stops at the first error. It
// returns the moves that the controller has accepted, also with an error.
func startDrain(ctx context.Context, c *client.Client, from wire.BrokerID) ([]wire.Move, error) {
	r, err := c.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	m, err := c.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(r.Brokers, func(b wire.ClusterBroker) bool { return b.ID == from }) {
		return nil, usageError{fmt.Errorf(`broker %d does not exist; "logbook cluster status" lists the brokers`, from)}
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
				return moves, fmt.Errorf("cannot move %s/%d off broker %d: every live broker already has a replica; add a broker first", t.Name, i, from)
			}
			to := slices.Clone(p.Replicas)
			to[at] = best
			if err := c.Reassign(ctx, t.Name, i, to...); err != nil {
				return moves, fmt.Errorf("moving %s/%d off broker %d: %w", t.Name, i, from, err)
			}
			load[best]++
			moves = append(moves, wire.Move{Topic: t.Name, Partition: i, From: p.Replicas, To: to})
		}
	}
	return moves, nil
}
