package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/internal/schedule"
	"logbook/engine/wire"
)

func clusterStatusCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use: "status", Args: checkArgs(cobra.NoArgs),
		Short:      "Show the active controller, the brokers, and leaderless or under-replicated partitions",
		SuggestFor: []string{"brokers", "broker", "info"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.withClient(func(c *client.Client) error {
				r, err := c.Cluster(cmd.Context())
				if err != nil {
					return err
				}
				if lacksController(r) {
					if r, err = o.probeBrokers(cmd.Context(), r); err != nil {
						return err
					}
				}
				return o.print(cmd.OutOrStdout(), r, func(w io.Writer) { printCluster(w, r) })
			})
		},
	}, rules{})
}

func lacksController(r wire.ClusterReply) bool {
	return r.Controller == "quorum" && r.ControllerID == 0
}

// probeBrokers asks the other brokers, and returns the reply of the active controller,
// since the broker that sent r may be cut off or have stopped voting. If there is none, it returns r
// with Alive set by who answered, because the cluster metadata then keeps listing failed brokers as
// alive.
func (o *globalFlags) probeBrokers(ctx context.Context, r wire.ClusterReply) (wire.ClusterReply, error) {
	dialer, err := o.dialer()
	if err != nil {
		return r, err
	}

	others := make([]wire.ClusterReply, len(r.Brokers))
	err = schedule.Each(len(r.Brokers), maxConcurrentRequests, func(i int) error {
		b := &r.Brokers[i]
		if b.Alive = b.ID == r.Broker; b.Alive {
			return nil
		}
		probeCtx, cancel := context.WithTimeout(ctx, cmp.Or(o.timeout, 10*time.Second))
		defer cancel()
		conn, err := dialer.Connect(probeCtx, b.Address)
		_, rejected := errors.AsType[*wire.Error](err) // a broker that rejects the login is still running
		b.Alive = err == nil || rejected
		if err != nil {
			return ctx.Err()
		}
		defer conn.Close()

		var reply wire.ClusterReply
		if conn.Call(probeCtx, "describe_cluster", wire.Empty{}, &reply) == nil {
			others[i] = reply
		}
		return ctx.Err()
	})

	// Only the active controller's own word counts. Another broker may still name one that has failed.
	for _, other := range others {
		if other.ControllerID != 0 && other.ControllerID == other.Broker {
			return other, err
		}
	}
	return r, err
}

func printCluster(w io.Writer, r wire.ClusterReply) {
	fmt.Fprintf(w, "controller %s", r.Controller)
	switch {
	case r.ControllerID != 0:
		fmt.Fprintf(w, ", active controller %d", r.ControllerID)
	case r.Controller == "quorum":
		fmt.Fprint(w, ", none is active")
	}
	if r.Cluster != "" {
		fmt.Fprintf(w, "; cluster %s, term %d, metadata offset %d", r.Cluster, r.Term, r.Committed)
	}
	fmt.Fprintln(w)
	fmt.Fprintln(w, "BROKER\tADDRESS\tROLE\tSTATE\tVOTE\tMETADATA LAG\tLEADS\tREPLICAS\tKAFKA ADDRESS")
	for _, b := range r.Brokers {
		state, lag := "alive", "unknown"
		switch {
		case !b.Alive && (!b.Fenced || lacksController(r)):
			state = "does not answer" // scripts match this text
		case b.Fenced:
			state = "fenced"
		}
		if b.Lag >= 0 {
			lag = fmt.Sprint(b.Lag)
		}
		vote := "no"
		switch {
		case b.Voter:
			vote = "yes"
		case !b.Learner:
			lag = "-"
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%d\t%d\t%s\n", b.ID, b.Address, b.Role, state, vote, lag, b.Leads, b.Replicas, cmp.Or(b.Kafka, "-"))
	}
	if lacksController(r) {
		fmt.Fprintln(w, "no active controller: STATE was checked from this machine, and leaders and ISRs may be out of date")
	}
	for _, mv := range r.Moving {
		fmt.Fprintf(w, "reassigning %s/%d from %s to %s; caught up: %s\n", mv.Topic, mv.Partition, formatIDs(mv.From), formatIDs(mv.To), formatIDs(mv.Done))
	}
	if r.Unclean > 0 {
		fmt.Fprintf(w, "unclean leader elections since broker %d started: %d\n", r.Broker, r.Unclean)
	}
	for _, x := range []struct {
		what string
		list []wire.TopicPartition
	}{
		{"without a leader", r.Leaderless},
		{"with a failed leader", r.FailedLeaders},
		{"below min.insync.replicas", r.UnderMinISR},
		{"under-replicated", r.UnderReplicated},
	} {
		if len(x.list) > 0 {
			fmt.Fprintf(w, "%s: %s\n", x.what, formatPartitions(x.list))
		}
	}
}

// formatPartitions lists the partitions as topic/id, abbreviating a long list.
func formatPartitions(ps []wire.TopicPartition) string {
	const limit = 20
	var names []string
	for _, p := range ps[:min(limit, len(ps))] {
		names = append(names, fmt.Sprintf("%s/%d", p.Topic, p.Partition))
	}
	if len(ps) > limit {
		names = append(names, fmt.Sprintf("and %d more", len(ps)-limit))
	}
	return strings.Join(names, " ")
}
