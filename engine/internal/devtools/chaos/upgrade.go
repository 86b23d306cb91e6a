package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/client"
)

// The upgrade subcommand restarts three brokers one at a time, from an earlier version to the current one and back,
// while clients produce, consume and commit.

type upgradeOptions struct {
	from, dir  string
	soak       time.Duration
	back       bool
	background backgroundLoad
}

func upgradeCommand() *cobra.Command {
	var o upgradeOptions
	cmd := &cobra.Command{
		Use: "upgrade", Short: "Run a rolling upgrade and downgrade of three brokers under load", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return upgrade(cmd.Context(), &o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.from, "from", "5d2eb1ee", "commit or tag to upgrade from; FROM in the Makefile lists the releases")
	f.DurationVar(&o.soak, "soak", 10*time.Second, "time under load between broker restarts")
	f.StringVar(&o.dir, "dir", "", "data directory (default: a temporary directory, removed at the end)")
	f.BoolVar(&o.back, "back", true, "downgrade again afterwards")
	f.IntVar(&o.background.topics, "topics", 50, "number of background topics, with ten partitions each")
	f.IntVar(&o.background.groups, "groups", 300, "number of idle groups with committed offsets")
	f.IntVar(&o.background.members, "members", 60, "number of members in the background group")
	return cmd
}

func upgrade(ctx context.Context, o *upgradeOptions) error {
	if o.dir == "" {
		dir, err := os.MkdirTemp("", "logbook-upgrade-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		o.dir = dir
	}
	oldBinary, newBinary := filepath.Join(o.dir, "logbook-"+o.from), filepath.Join(o.dir, "logbook")
	if err := errors.Join(buildAt(ctx, o.from, oldBinary), build(ctx, ".", newBinary)); err != nil {
		return err
	}
	t, err := newCluster(oldBinary, options{brokers: 3, controller: "quorum", dir: o.dir})
	if err != nil {
		return err
	}
	defer t.close()
	watched := newCommitChecker()
	a, err := newAudit(ctx, t, watched)
	if err != nil {
		return err
	}
	watched.start(ctx, t)
	copied, err := startCopiers(ctx, t)
	if err != nil {
		return err
	}
	own, err := startNativeProducer(ctx, t)
	if err != nil {
		return err
	}
	if err := o.background.start(ctx, t); err != nil {
		return err
	}
	fmt.Printf("three brokers run %s\n", o.from)
	wait(ctx, o.soak)
	var problems []error
	replace := func(i int, program, name string) error {
		t.signal(i, syscall.SIGTERM)
		t.binaries[i] = program
		if err := t.start(); err != nil {
			return err
		}
		took, err := t.awaitFullISR(ctx, i)
		if err != nil {
			return fmt.Errorf("waiting for broker %d to catch up after its restart with %s: %w", i+1, name, err)
		}
		wait(ctx, o.soak)
		fmt.Printf("broker %d runs %s, in sync after %s; acknowledged %d, consumed %d; at most %s without an acknowledgement\n",
			i+1, name, took.Round(10*time.Millisecond), a.ackedCount(), a.seenCount(), a.takeLongestGap())
		return nil
	}
	for i := range t.procs {
		if err := replace(i, newBinary, "the current version"); err != nil {
			return err
		}
	}
	for i := range t.procs {
		if !o.back {
			break
		}
		if err := replace(i, oldBinary, o.from); err != nil {
			fmt.Printf("Cannot downgrade to %s after all brokers have run the current version: %v\n", o.from, err)
			problems = append(problems, err, replace(i, newBinary, "the current version again"))
			break
		}
	}
	watched.recordOngoingGaps()
	problems = append(problems, own.verify(ctx), o.background.verify(ctx), a.verify(ctx))
	for _, c := range copied {
		problems = append(problems, c.verify(ctx, t, a.sent))
	}
	problems = append(problems, watched.verify(), t.checkLogs())
	return errors.Join(problems...)
}

// build builds the logbook binary from the given source tree.
func build(ctx context.Context, tree, program string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-o", program, "./engine/cmd/logbook")
	cmd.Dir = tree
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building logbook (run this from the repository root): %w\n%s", err, out)
	}
	return nil
}

// buildAt builds the logbook binary at a commit.
func buildAt(ctx context.Context, commit, program string) error {
	tree := program + "-tree"
	git := func(args ...string) error {
		if out, err := exec.CommandContext(ctx, "git", args...).CombinedOutput(); err != nil {
			return fmt.Errorf("git %s: %w\n%s", strings.Join(args, " "), err, out)
		}
		return nil
	}
	if err := git("cat-file", "-e", commit+"^{commit}"); err != nil {
		return fmt.Errorf("release %s is not in this clone's history; run git fetch --unshallow, "+
			"or if the history was rewritten, list its releases in the Makefile's FROM: %w", commit, err)
	}
	if err := git("worktree", "add", "--detach", tree, commit); err != nil {
		return err
	}
	return errors.Join(build(ctx, tree, program), git("worktree", "remove", "--force", tree))
}

// awaitFullISR waits until every partition has a full ISR after broker i restarted, and returns how long that took.
func (t *cluster) awaitFullISR(ctx context.Context, i int) (time.Duration, error) {
	began := time.Now()
	c, err := client.New(client.Options{Brokers: t.addresses(0), Patience: 2 * time.Second})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	reason := "no response yet"
	for time.Since(began) < recoveryTimeout && ctx.Err() == nil {
		if ended := t.procs[i].Process.Signal(syscall.Signal(0)); ended != nil {
			break
		}
		if m, err := c.Metadata(ctx); err != nil {
			reason = err.Error()
		} else if len(m.Topics) == 0 {
			reason = "there are no topics"
		} else {
			reason = ""
			for _, topic := range m.Topics {
				for p, state := range topic.Partitions {
					if len(state.ISR) < len(state.Replicas) {
						reason = fmt.Sprintf("the ISR of %s/%d is only %v", topic.Name, p, state.ISR)
					}
				}
			}
		}
		if reason == "" {
			return time.Since(began), nil
		}
		wait(ctx, 50*time.Millisecond)
	}
	return 0, fmt.Errorf("the ISRs are still incomplete after %s: %s; last log lines:\n%s", time.Since(began).Round(time.Second), reason, t.lastLines(10))
}

// lastLines returns the last n lines of the brokers' log.
func (t *cluster) lastLines(n int) string {
	data, err := os.ReadFile(t.logs.Name())
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(data)), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
