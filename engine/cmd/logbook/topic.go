package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/internal/quantity"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

func topicCommand(o *globalFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "topic", Aliases: []string{"topics"}, Short: "Create, inspect, alter and delete topics"}
	var t wire.CreateTopic
	var set []string
	var ifNotExists bool
	create := &cobra.Command{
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
					fmt.Fprintf(w, "created %s: %s, replication factor %d\n", created.Name, pluralize(int64(len(created.Partitions)), "partition"), created.Replication)
				})
			})
		},
	}
	create.Flags().IntVarP(&t.Partitions, "partitions", "p", 1, "number of partitions; can be increased later, but not decreased")
	create.Flags().IntVarP(&t.Replication, "replication", "r", 0, "replication factor; 0 means the number of brokers, up to 3")
	create.Flags().StringVar(&t.Partitioner, "partitioner", "murmur2", "key hash: murmur2 (Java clients), crc32 (librdkafka), sha256 or fnv1a")
	create.Flags().StringArrayVar(&set, "set", nil, "topic setting as name=value, such as retention.ms=7d; may be repeated")
	create.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed without a change if the topic exists")
	list := &cobra.Command{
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
	}
	cmd.AddCommand(create, list, describeAnyTopicCommand(o), trimTopicCommand(o), alterTopicCommand(o), addPartitionsCommand(o), deleteTopicCommand(o),
		moveCommand(o))
	return asParent(cmd)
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

// parseSettingChanges parses --set and --unset; a nil value unsets a setting. Sizes and durations may have units, as in
// retention.ms=7d.
func parseSettingChanges(set, unset []string) (map[string]*string, error) {
	out := map[string]*string{}
	for _, s := range set {
		name, value, ok := strings.Cut(s, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !ok || name == "" {
			return nil, usageError{fmt.Errorf("--set %q must be name=value", s)}
		}
		if err := checkSettingName(name); err != nil {
			return nil, err
		}
		value = quantity.Setting(name, value)
		if before := out[name]; before != nil && *before != value {
			return nil, usageError{fmt.Errorf("--set has conflicting values %s=%s and %s=%s", name, *before, name, value)}
		}
		out[name] = &value
	}
	for _, name := range unset {
		if _, both := out[name]; both {
			return nil, usageError{fmt.Errorf("--set and --unset both name the setting %s; use only one of them", name)}
		}
		if _, err := topic.SettingByName(name); err != nil {
			return nil, usageError{fmt.Errorf("--unset: %w", err)}
		}
		out[name] = nil
	}
	return out, nil
}

// warnMissingUnits warns about retention values so small that the unit was probably forgotten.
func warnMissingUnits(w io.Writer, changes map[string]*string) {
	for _, x := range [][2]string{{"retention.ms", "milliseconds; a week is 7d"}, {"retention.bytes", "bytes; add a unit, as in 10GB"}} {
		v := changes[x[0]]
		if v == nil {
			continue
		}
		if n, err := strconv.ParseInt(*v, 10, 64); err == nil && n > 0 && n < 1000 {
			fmt.Fprintf(w, "note: %s=%d deletes records almost immediately, because the value is in %s\n", x[0], n, x[1])
		}
	}
}

// checkSettingName rejects an unknown setting name if it resembles a known one.
func checkSettingName(name string) error {
	if _, err := topic.SettingByName(name); err == nil {
		return nil
	}
	typed := strings.ToLower(strings.ReplaceAll(name, "_", "."))
	unitNote := ""
	for _, unit := range []string{".days", ".hours", ".minutes", ".seconds"} {
		if long, ok := strings.CutSuffix(typed, unit); ok {
			// Replace the time unit with ".ms", so that a name such as log.retention.hours leads to the suggestion
			// retention.ms.
			typed = long + ".ms"
			unitNote = " Give its value a unit, as in 7d or 12h; a bare number is in milliseconds"
		}
	}
	var names []string
	for _, s := range topic.AllSettings() {
		names = append(names, s.Name)
		if s.Broker == typed {
			typed = s.Name
		}
	}
	if near := closestName(typed, names); near != "" {
		return usageError{fmt.Errorf("unknown setting %q; did you mean %s?%s", name, near, unitNote)}
	}
	return nil // accept the unknown name, because a newer broker may support it
}

func alterTopicCommand(o *globalFlags) *cobra.Command {
	var partitions int
	var set, unset []string
	cmd := &cobra.Command{
		Use: "alter NAME", Short: "Change a topic's settings or increase its partition count", Args: checkArgs(cobra.ExactArgs(1)),
		SuggestFor: []string{"config", "set", "update"},
		Long: `Alter changes a topic while it is in use. Adding partitions changes the key-to-partition mapping, so
old and new records with the same key may be in different partitions.`,
		RunE: func(cmd *cobra.Command, a []string) error {
			changes, err := parseSettingChanges(set, unset)
			if err != nil {
				return err
			}
			warnMissingUnits(cmd.ErrOrStderr(), changes)
			if partitions == 0 && len(changes) == 0 {
				return usageError{errors.New("nothing to change; give --partitions, --set or --unset")}
			}
			return o.withLog(cmd, func(c logClient) error {
				if err := c.AlterTopic(cmd.Context(), wire.AlterTopic{Name: a[0], Partitions: partitions, Settings: changes}); err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), map[string]any{"topic": a[0]}, func(w io.Writer) { fmt.Fprintf(w, "changed %s\n", a[0]) })
			})
		},
	}
	cmd.Flags().IntVarP(&partitions, "partitions", "p", 0, "new total number of partitions")
	cmd.Flags().StringArrayVar(&set, "set", nil, "topic setting as name=value; may be repeated")
	cmd.Flags().StringArrayVar(&unset, "unset", nil, "setting to reset to its default; may be repeated")
	return cmd
}

func addPartitionsCommand(o *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use: "add-partitions NAME COUNT", Short: "Add partitions to a topic", Args: checkArgs(cobra.ExactArgs(2)),
		Long: `Adding partitions changes the key-to-partition mapping, so old and new records with the same key may
be in different partitions.`,
		RunE: func(cmd *cobra.Command, a []string) error {
			more, err := strconv.Atoi(a[1])
			if err != nil || more < 1 {
				return usageError{fmt.Errorf("invalid partition count %q: it must be a positive integer", a[1])}
			}
			return o.withLog(cmd, func(c logClient) error {
				t, err := c.Topic(cmd.Context(), a[0])
				if err != nil {
					return err
				}
				total := len(t.Partitions) + more
				if err := c.AlterTopic(cmd.Context(), wire.AlterTopic{Name: a[0], Partitions: total}); err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), map[string]any{"topic": a[0], "partitions": total}, func(w io.Writer) {
					fmt.Fprintf(w, "%s has %s\n", a[0], pluralize(int64(total), "partition"))
				})
			})
		},
	}
}

func deleteTopicCommand(o *globalFlags) *cobra.Command {
	return &cobra.Command{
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
	}
}

// asParent makes cmd print its help when run alone, and reject unknown subcommands.
func asParent(cmd *cobra.Command) *cobra.Command {
	cmd.Args = func(cmd *cobra.Command, a []string) error {
		if len(a) > 0 {
			return usageError{unknownCommand(cmd, a[0])}
		}
		return nil
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	return cmd
}

func formatLeader(id wire.BrokerID) string {
	if id == 0 {
		return "nobody"
	}
	return fmt.Sprint(id)
}

func formatIDs(list []wire.BrokerID) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(list), " ", ","), "[]")
}
