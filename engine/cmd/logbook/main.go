// Logbook runs brokers, and produces to, consumes from and administers topics. See logbook --help.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/failure"
	"logbook/engine/internal/release"
	_ "logbook/engine/record/compression" // registers the snappy, lz4 and zstd codecs
	"logbook/engine/wire"
	"logbook/internal/interrupt"
)

// Exit codes, documented in --help.
const (
	exitFailed        = 1
	exitUsage         = 2
	exitUnreachable   = 3
	exitUnknown       = 4
	exitNotReplicated = 5
)

// repeatDelay is how long a repeated signal is taken for the first one. The timeout command sends
// its signal twice, to the process and to its group.
const repeatDelay = 100 * time.Millisecond

func main() {
	// Ignore SIGPIPE, so that a broker keeps running if the process that reads its standard error exits.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := interrupt.Notify(context.Background())
	environment := readEnvironment(os.Stderr)
	profile, typed := findProfile(os.Args[1:])
	loaded, profileErr := loadProfile(profile, typed, os.Stderr)
	ctx = context.WithValue(ctx, profileKey{}, loaded)
	configErr := cmp.Or(profileErr, environment)
	root := rootCommand()
	check := root.PersistentPreRunE
	root.PersistentPreRunE = func(cmd *cobra.Command, a []string) error {
		if configErr != nil && !ignoresSettings(cmd) {
			return configErr
		}
		if !slices.Contains([]string{"serve", "cluster", "test-server"}, cmd.Name()) {
			// Restore default signal handling after the first Ctrl-C, so that a second one kills a client command immediately.
			context.AfterFunc(ctx, func() {
				time.Sleep(repeatDelay)
				stop()
			})
		}
		return check(cmd, a)
	}

	end := execute(ctx, root, os.Args[1:], os.Stdout)
	sig := stop()
	end.signaled = sig != 0

	code, interrupted := end.report(os.Stderr)
	if interrupted {
		interrupt.Exit(sig)
	}
	if code != 0 {
		os.Exit(code)
	}
}

// execute runs a command line.
func execute(ctx context.Context, root *cobra.Command, args []string, stdout io.Writer) outcome {
	out := &output{w: stdout}
	root.SetOut(out)
	rejectUnknownHelp(root)

	args = expandBooleanFlags(root, args)
	if err := checkSingleHyphen(root, args); err != nil {
		return outcome{cmd: root, err: err}
	}

	helped := false
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, a []string) {
		helped = true
		help(cmd, a)
	})

	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)

	outputErr := out.firstError()
	if helped || cmd.Name() == "help" || cmd.IsAdditionalHelpTopicCommand() {
		outputErr = without(outputErr, syscall.EPIPE) // as in "logbook --help | grep -q copy"
	}
	return outcome{cmd: cmd, err: err, outputErr: outputErr}
}

// usageError reports an invalid command line.
type usageError struct{ error }

// hintedError is an error with an explicit exit code and a hint for the user.
type hintedError struct {
	error
	code int
	hint string
}

func (e *hintedError) Unwrap() error { return e.error }

// classifyError returns the exit code for err and an optional hint on how to resolve it.
func classifyError(err error) (code int, hint string) {
	if _, ok := errors.AsType[usageError](err); ok {
		return exitUsage, "run the command with --help for usage"
	}
	if a, ok := errors.AsType[*hintedError](err); ok {
		return a.code, a.hint
	}
	if _, ok := errors.AsType[*wire.StrangerError](err); ok {
		return exitUnreachable, "" // the message already includes advice
	}
	if _, ok := errors.AsType[*unknownGroupError](err); ok {
		return exitUnknown, "list the groups with: logbook group list"
	}
	if we, ok := errors.AsType[*wire.Error](err); ok {
		switch we.Code {
		case wire.UnknownTopic, wire.UnknownPartition:
			return exitUnknown, "see logbook topic list, or create the topic with: logbook topic create NAME"
		case wire.Replication, wire.NotEnough:
			return exitNotReplicated, "logbook status TOPIC PARTITION shows which replicas lack the record"
		}
		return exitFailed, ""
	}
	if fe, ok := errors.AsType[*failure.Error](err); ok && (fe.Code == failure.UnknownTopic || fe.Code == failure.UnknownPartition) {
		return exitUnknown, ""
	}
	op, ok := errors.AsType[*net.OpError](err)
	if ok && op.Op == "listen" {
		return exitFailed, listenHint(err)
	}
	if ok || errors.Is(err, wire.ErrConnClosed) {
		return exitUnreachable, "start a broker with logbook serve, or give its address with --broker host:port"
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return exitUnreachable, "check that the broker is running and that the port matches the protocol (LOGBOOK_BROKER_PORT for logbook://, " +
			"LOGBOOK_KAFKA_PORT for kafka://)"
	}
	return exitFailed, ""
}

// listenHint returns advice for a failure to open a listener.
func listenHint(err error) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return "the port is in use; choose another with --port, --broker-port or --kafka-port (0 picks a free port)"
	case errors.Is(err, fs.ErrPermission):
		return "ports below 1024 require root privileges; choose a higher port"
	}
	return "--host must be an address of this machine: 127.0.0.1 for local clients only, 0.0.0.0 for all interfaces"
}

// ignoresSettings reports whether cmd should run even if the profile or the environment is invalid.
func ignoresSettings(cmd *cobra.Command) bool {
	below := strings.Fields(cmd.CommandPath())[1:]
	return len(below) == 0 || slices.Contains([]string{"help", "version", "completion", cobra.ShellCompRequestCmd, cobra.ShellCompNoDescRequestCmd}, below[0])
}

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
	return root
}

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
