package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/internal/quantity"
	"logbook/engine/wire"
)

func topicCommand(o *globalFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "topic", Aliases: []string{"topics"}, Short: "Create, inspect, alter and delete topics"}
	var t wire.CreateTopic
	var set []string
	var ifNotExists bool
	create := withRules(&cobra.Command{
		Use: "create NAME", Short: "Create a topic", Args: checkArgs(cobra.ExactArgs(1)), SuggestFor: []string{"new", "make"},
		RunE: func(cmd *cobra.Command, a []string) error {
			t.Name = a[0]
			changes, err := parseSettingChanges(set, nil)
			if err != nil {
				return err
			}
			warnMissingUnits(cmd.ErrOrStderr(), changes)
			for name, v := range changes {
				if t.Settings == nil {
					t.Settings = map[string]string{}
				}
				t.Settings[name] = *v
			}
			return o.withLog(cmd, func(c logClient) error {
				created, err := c.CreateTopic(cmd.Context(), t)
				if ifNotExists && hasCode(err, wire.TopicExists) {
					return reportExistingTopic(cmd, o, c, t)
				}
				if err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), created, func(w io.Writer) {
					fmt.Fprintf(w, "created %s: %s, replication factor %d\n", created.Name, quantity.Count(int64(len(created.Partitions)), "partition"), created.Replication)
				})
			})
		},
	}, rules{connects: toAnyLog, createsDirectory: true, onInterrupt: requestAdvice})
	create.Flags().IntVarP(&t.Partitions, "partitions", "p", 1, "number of partitions; can be increased later, but not decreased")
	create.Flags().IntVarP(&t.Replication, "replication", "r", 0, "replication factor; 0 means the number of brokers, up to 3")
	create.Flags().StringVar(&t.Partitioner, "partitioner", "murmur2", "key hash: murmur2 (Java clients), crc32 (librdkafka), sha256 or fnv1a")
	create.Flags().StringArrayVar(&set, "set", nil, "topic setting as name=value, such as retention.ms=7d; may be repeated")
	create.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed without a change if the topic exists")
	list := withRules(&cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the topics", Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.withLog(cmd, func(c logClient) error {
				m, err := c.Metadata(cmd.Context())
				if err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), m.Topics, func(w io.Writer) {
					fmt.Fprintln(w, "TOPIC\tPARTITIONS\tREPLICAS\tPARTITIONER")
					for _, t := range m.Topics {
						if !t.Internal {
							fmt.Fprintf(w, "%s\t%d\t%d\t%s\n", t.Name, len(t.Partitions), t.Replication, t.Partitioner)
						}
					}
				})
			})
		},
	}, rules{connects: toAnyLog})
	cmd.AddCommand(create, list, describeAnyTopicCommand(o), trimTopicCommand(o), alterTopicCommand(o), addPartitionsCommand(o), deleteTopicCommand(o),
		moveCommand(o))
	return withRules(asParent(cmd), rules{connects: toAnyLog})
}

// reportExistingTopic handles "topic create --if-not-exists" for a topic that exists. It warns if the topic's
// configuration differs from the requested one.
func reportExistingTopic(cmd *cobra.Command, o *globalFlags, c logClient, want wire.CreateTopic) error {
	t, err := c.Topic(cmd.Context(), want.Name)
	if err != nil {
		return err
	}
	compare := func(given bool, name string, has, wanted any) {
		if given && has != wanted {
			fmt.Fprintf(cmd.ErrOrStderr(), "note: %s has %s=%v, not %v; it was left unchanged\n", t.Name, name, has, wanted)
		}
	}
	compare(cmd.Flags().Changed("partitions"), "partitions", len(t.Partitions), want.Partitions)
	compare(want.Replication != 0, "replication", t.Replication, want.Replication)
	compare(cmd.Flags().Changed("partitioner"), "partitioner", t.Partitioner, want.Partitioner)
	for _, name := range slices.Sorted(maps.Keys(want.Settings)) {
		compare(t.Settings[name] != want.Settings[name], name, cmp.Or(t.Settings[name], "(default)"), want.Settings[name])
	}
	return o.print(cmd.OutOrStdout(), t, func(w io.Writer) { fmt.Fprintf(w, "%s already exists\n", t.Name) })
}

func deleteTopicCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Short: "Delete a topic, with all its records", Args: checkArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, a []string) error {
			return o.withLog(cmd, func(c logClient) error {
				if err := c.DeleteTopic(cmd.Context(), a[0]); err != nil {
					if native, ok := c.(*client.Client); ok && isUnknownTopic(err) {
						err = &hintedError{o.suggestName(native, err), exitUnknown, "list the topics with: logbook topic list"}
					}
					return err
				}
				return o.print(cmd.OutOrStdout(), map[string]any{"topic": a[0]}, func(w io.Writer) { fmt.Fprintf(w, "deleted %s\n", a[0]) })
			})
		},
	}, rules{connects: toAnyLog, deletes: true, onInterrupt: requestAdvice})
}
