package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// checkArgs wraps an argument validator so that it returns usage errors and also rejects empty arguments.
func checkArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, a []string) error {
		if err := checkTypographicDash(cmd, a); err != nil {
			return usageError{err}
		}
		if err := check(cmd, a); err != nil {
			if cmd.HasSubCommands() && len(a) > 0 {
				return usageError{unknownCommand(cmd, a[0])}
			}
			return usageError{fmt.Errorf("%w; usage: %s", err, cmd.UseLine())}
		}
		for i, text := range a {
			if strings.TrimSpace(text) == "" {
				return usageError{fmt.Errorf("argument %d is empty%s; usage: %s", i+1, emptyValueHint, cmd.UseLine())}
			}
		}
		return nil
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

// splitPartitionArg splits a single argument such as flights/0 or flights:0 into topic and partition.
func splitPartitionArg(a []string) []string {
	if len(a) == 1 {
		if at := strings.LastIndexAny(a[0], "/:"); at > 0 {
			return []string{a[0][:at], a[0][at+1:]}
		}
	}
	return a
}

func parsePartition(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 {
		return 0, usageError{fmt.Errorf("invalid partition %q: it must be a number, 0 or greater", s)}
	}
	return n, nil
}

// addKcatTopicFlag adds kcat's -t flag as an alternative to the topic argument.
func addKcatTopicFlag(f *pflag.FlagSet, topics *[]string) {
	f.StringArrayVarP(topics, "topic", "t", nil, "")
	_ = f.MarkHidden("topic")
}

// requireTopic checks that a topic was given, as an argument or with -t.
func requireTopic(cmd *cobra.Command, a []string) error {
	if cmd.Flag("topic").Changed {
		return nil
	}
	return cobra.MinimumNArgs(1)(cmd, a)
}
