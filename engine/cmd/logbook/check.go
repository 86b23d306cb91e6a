package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/check"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
	"logbook/engine/opener"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

func checkCommand(o *globalFlags) *cobra.Command {
	load := check.Load{}
	var faults, acks, settings string
	var every time.Duration
	cmd := &cobra.Command{
		Use: "check LOG", Short: "Test a running log for lost, duplicated, reordered and stale records", Args: checkArgs(cobra.ExactArgs(1)),
		Long: `Check creates a topic, produces to it and consumes from it. It then checks the history for lost or
duplicated acknowledged records, inconsistent or non-monotonic reads, and linearizability
violations, and exits with 1 if it finds any. Its last line of output is a Markdown table row. The
topic is not deleted.

LOG is an address, as for logbook copy. The --faults command must leave the brokers healthy when it
exits.`,
		Example: `  logbook check kafka://127.0.0.1:9092
  logbook check kafka://10.0.0.1:9092,10.0.0.2:9092 --replication 3 --settings min.insync.replicas=2 \
    --faults 'kill -STOP $(cat broker-2.pid); sleep 3; kill -CONT $(cat broker-2.pid)'`,
		RunE: func(cmd *cobra.Command, a []string) error {
			wanted, err := parseAcks(acks)
			if err != nil {
				return err
			}
			if load.For <= 0 || load.Writers < 1 || load.Partitions < 1 || load.Replication < 0 {
				return usageError{errors.New("--for, --writers and --partitions must be positive, and --replication must not be negative")}
			}
			load.Acks, load.Settings = stream.Acks(wanted), topic.Settings{}
			for s := range strings.SplitSeq(settings, ",") {
				name, value, ok := strings.Cut(strings.TrimSpace(s), "=")
				if s != "" && !ok {
					return usageError{fmt.Errorf("--settings entry %q must be NAME=VALUE", s)}
				}
				if s != "" {
					load.Settings[name] = value
				}
			}
			log, err := opener.Open(a[0])
			if err != nil {
				return err
			}
			defer log.Close()
			if err := o.checkReachable(cmd.Context(), log); err != nil {
				return err
			}
			times, err := 0, error(nil)
			if faults != "" {
				faultCtx, stopFaults := context.WithCancel(cmd.Context())
				faultsDone := make(chan struct{})
				go func() { defer close(faultsDone); times, err = injectFaults(faultCtx, faults, every, cmd.ErrOrStderr()) }()
				load.Well = func() { stopFaults(); <-faultsDone }
				defer load.Well()
			}
			r, failed := check.Run(cmd.Context(), log.Client, load)
			if failed := errors.Join(failed, err, cmd.Context().Err()); failed != nil {
				for _, v := range r.Violations {
					fmt.Fprintln(cmd.ErrOrStderr(), "violation:", v)
				}
				return failed
			}
			if faults != "" && times == 0 {
				fmt.Fprintln(cmd.ErrOrStderr(), "note: the --faults command never ran; --every must be shorter than --for")
			}
			if err := o.print(cmd.OutOrStdout(), r, func(w io.Writer) { printCheck(w, a[0], r, times) }); err != nil {
				return err
			}
			if len(r.Violations) > 0 {
				// Leave the --broker address out of the error, because it may contain a password.
				return fmt.Errorf("the log failed the consistency check with %s", quantity.Count(int64(len(r.Violations)), "violation"))
			}
			return nil
		},
	}
	f := cmd.Flags()
	durationVar(f, &load.For, "for", time.Minute, "duration of the test")
	f.IntVar(&load.Partitions, "partitions", 3, "number of partitions in the test topic")
	f.IntVar(&load.Replication, "replication", 0, "replication factor of the test topic; 0 uses the broker's default")
	f.StringVar(&settings, "settings", "", "topic settings, as NAME=VALUE,…")
	f.StringVar(&acks, "acks", "", acksHelp+" (default: the broker's setting)")
	f.IntVar(&load.Writers, "writers", 2, "writers per partition")
	f.StringVar(&faults, "faults", "", "shell command that injects a fault and recovers from it")
	durationVar(f, &every, "every", 5*time.Second, "interval between runs of the --faults command")
	return withRules(cmd, rules{
		connects:    toArguments,
		onInterrupt: noVerdict,
		nonEmpty:    []string{"faults"},
		conflicts:   []flagRule{credentialsInAddress},
		requires:    []flagRule{{flag: "every", others: []string{"faults"}}},
	})
}

// injectFaults runs the --faults shell command repeatedly until ctx is done, and returns the number of runs. A run in
// progress is never interrupted.
func injectFaults(ctx context.Context, command string, every time.Duration, out io.Writer) (times int, err error) {
	for {
		if schedule.Sleep(ctx, every) != nil {
			return times, nil
		}
		c := exec.Command("sh", "-c", command) //nolint:noctx // the command must finish, to leave the brokers healthy
		c.Stdout, c.Stderr, c.Env = out, out, os.Environ()
		if err := c.Run(); err != nil {
			return times, fmt.Errorf("the --faults command failed: %w", err)
		}
		times++
	}
}

func printCheck(w io.Writer, where string, r check.Result, times int) {
	for _, v := range r.Violations {
		fmt.Fprintln(w, "violation:", v)
	}
	fmt.Fprintf(w, "topic %s: %d writes acknowledged, %d with unknown outcome; longest gap between acknowledgements %v\n",
		r.Topic, r.Acknowledged, r.Unknown, r.Longest.Round(time.Millisecond))
	kind, _, _ := strings.Cut(where, "://")
	fmt.Fprintf(w, "| %s | %d | %d | %d | %v |\n", kind, times, r.Acknowledged, len(r.Violations), r.Longest.Round(time.Millisecond))
}
