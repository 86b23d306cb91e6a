package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/wire"
)

// withBrokerArg returns a cobra RunE function that parses the first argument as a broker ID, connects to the cluster,
// and passes both to the callback.
func withBrokerArg(o *globalFlags, run func(*cobra.Command, *client.Client, wire.BrokerID) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		id, err := strconv.ParseInt(args[0], 10, 32)
		if err != nil || id < 1 {
			return usageError{fmt.Errorf("invalid broker ID %q: it must be a positive integer", args[0])}
		}
		return o.withClient(func(c *client.Client) error { return run(cmd, c, wire.BrokerID(id)) })
	}
}

// changeMember returns a RunE function that applies a cluster membership change.
func changeMember(o *globalFlags, change string) func(*cobra.Command, []string) error {
	return withBrokerArg(o, func(cmd *cobra.Command, c *client.Client, id wire.BrokerID) error {
		return applyMemberChange(cmd, o, c, wire.ChangeMember{Broker: id, Change: change})
	})
}

func applyMemberChange(cmd *cobra.Command, o *globalFlags, c *client.Client, q wire.ChangeMember) error {
	if err := c.ChangeMember(cmd.Context(), q.Broker, q.Change, q.Address); err != nil {
		return err
	}
	return o.print(cmd.OutOrStdout(), q, func(io.Writer) {})
}

func addCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use: "add BROKER=HOST:PORT", Short: "Add a broker to the cluster", Args: checkArgs(cobra.ExactArgs(1)),
		Long: `Add registers a new broker's address with the running cluster. Then start the broker with an empty
data directory and with all brokers, including itself, in LOGBOOK_PEERS. Once it has joined, assign
partitions to it with logbook topic move. It becomes a voter unless its LOGBOOK_ROLES is broker.
Requires the quorum controller.`,
		Example: "  logbook cluster add 4=10.0.0.4:9400",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, address, ok := strings.Cut(args[0], "=")
			if !ok {
				return usageError{fmt.Errorf("invalid argument %q; expected ID=HOST:PORT, such as 4=10.0.0.4:9400", args[0])}
			}
			return withBrokerArg(o, func(cmd *cobra.Command, c *client.Client, id wire.BrokerID) error {
				return applyMemberChange(cmd, o, c, wire.ChangeMember{Broker: id, Change: "add", Address: address})
			})(cmd, []string{id})
		},
	}, rules{onInterrupt: requestAdvice})
}

func removeCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use: "remove BROKER", Short: "Remove a broker from the cluster", Args: checkArgs(cobra.ExactArgs(1)),
		Long: `Remove takes a drained broker out of the cluster, and takes its vote. Afterwards, stop it and
delete it from LOGBOOK_PEERS before the other brokers next restart. It can rejoin as a new broker
with an empty data directory. Requires the quorum controller.`,
		Example: `  logbook cluster drain 3
  logbook cluster status   # repeat until nothing is being reassigned
  logbook cluster remove 3`,
		RunE: changeMember(o, "remove"),
	}, rules{deletes: true, onInterrupt: requestAdvice})
}

func voteCommand(o *globalFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use: "vote", Short: "Add or remove voters in the metadata quorum",
		Long: `A majority of the voters commits each metadata change; the other brokers only apply it. More voters
tolerate more failures but slow each change down. Three or five is typical. Requires the quorum
controller.`,
	}
	cmd.AddCommand(
		withRules(&cobra.Command{
			Use: "give BROKER", Short: "Promote a broker to voter", Args: checkArgs(cobra.ExactArgs(1)),
			RunE: changeMember(o, "give_vote"),
		}, rules{onInterrupt: requestAdvice}),
		withRules(&cobra.Command{
			Use: "take BROKER", Short: "Demote a voter to observer", Args: checkArgs(cobra.ExactArgs(1)),
			RunE: changeMember(o, "take_vote"),
		}, rules{deletes: true, onInterrupt: requestAdvice}),
	)
	return withRules(asParent(cmd), rules{})
}
