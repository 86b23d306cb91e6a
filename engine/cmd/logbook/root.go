package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/internal/release"
)

// rootCommand builds the command tree.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "logbook",
		Short: "A Kafka-style event log",
		Long: `Logbook is a Kafka-style event log. This command runs brokers, produces and consumes records, and
administers topics.

Exit codes: 0 success, 1 failure, 2 usage error, 3 broker unreachable, 4 unknown topic, partition or
group, 5 stored on the leader but not acknowledged by the replicas. Results go to standard output,
everything else to standard error. If standard output is closed early, as with head, the command
prints no error, and exits with 1 unless it was printing help.

A command that Ctrl-C, SIGTERM or SIGHUP cuts short says so, and ends by that signal, which a shell
reports as 130, 143 or 129. Only commands that have no other end exit with 0: serve, cluster,
test-server, and consume with --follow or --group but without --count or --until.`,
		Example: `  logbook cluster                                 # start three local brokers
  logbook topic create flights --partitions 3
  echo "DTW:delayed" | logbook produce flights --key-separator :
  logbook consume flights --group dashboards`,
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.Version = release.String()
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	asParent(root)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return usageError{flagError(cmd, err)} })
	var o globalFlags
	o.register(root)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		o.inferTLS(cmd)
		o.deleting = canDelete(cmd)
		if err := checkFlags(cmd); err != nil {
			return err
		}
		// Print the warnings about flags. "logbook serve" writes them to its log instead.
		if cmd.Name() != "serve" {
			for _, note := range append(repeatedFlagNotes(cmd), o.ignoredFlagNotes(cmd)...) {
				fmt.Fprintln(cmd.ErrOrStderr(), "note:", note)
			}
		}
		return nil
	}
	root.AddCommand(
		serveCommand(), clusterCommand(&o), topicCommand(&o), produceCommand(&o), consumeCommand(&o), groupCommand(&o), userCommand(&o), accessCommand(&o),
		quotaCommand(&o), notebookCommand(&o),
		statusCommand(&o), failoverCommand(&o), recoverCommand(&o), inspectCommand(&o), repairCommand(&o), benchCommand(&o), copyCommand(&o), importCommand(&o),
		checkCommand(&o), healthCommand(&o), doctorCommand(&o), versionCommand(&o), manPagesCommand(), testServerCommand(&o), simCommand(&o), lessonsCommand(&o),
	)
	registerCompletions(&o, root)
	wrapFlagValues(root)
	root.AddCommand(helpTopicCommands()...)
	return withRules(root, rules{})
}

func subcommandPath(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), "logbook ")
}
