package main

import (
	"cmp"
	"context"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	_ "logbook/engine/record/compression" // registers the snappy, lz4 and zstd codecs
	"logbook/internal/interrupt"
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
		if !rulesOf(cmd).untilStopped {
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
	showBooleanFlagsPlainly(root)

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

// ignoresSettings reports whether cmd should run even if the profile or the environment is invalid.
func ignoresSettings(cmd *cobra.Command) bool {
	below := strings.Fields(cmd.CommandPath())[1:]
	return len(below) == 0 || slices.Contains([]string{"help", "version", "completion", cobra.ShellCompRequestCmd, cobra.ShellCompNoDescRequestCmd}, below[0])
}
