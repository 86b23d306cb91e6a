package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"logbook/engine/internal/quantity"
	"logbook/engine/wire"
)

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
	return withRules(cmd, rules{
		connects:      toAnyLog,
		deletingFlags: []string{"set", "unset"}, // they can shorten the retention
		onInterrupt:   requestAdvice,
	})
}

func addPartitionsCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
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
					fmt.Fprintf(w, "%s has %s\n", a[0], quantity.Count(int64(total), "partition"))
				})
			})
		},
	}, rules{connects: toAnyLog, onInterrupt: requestAdvice})
}
