package main

import (
	"bufio"
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
)

// Every command must be in one of these three lists. $BROKER is a broker that never answers.
var (
	// jobs fail when they are interrupted. Each has its arguments, and a part of what it must say.
	jobs = map[string][2]string{
		"access allow":         {"alice read topic:t", requestAdvice},
		"access deny":          {"alice read topic:t", requestAdvice},
		"access list":          {},
		"access remove":        {"alice read topic:t", requestAdvice},
		"bench":                {},
		"check":                {"logbook://$BROKER", "no verdict"},
		"cluster add":          {"4=$BROKER", requestAdvice},
		"cluster drain":        {"1", requestAdvice},
		"cluster remove":       {"1", requestAdvice},
		"cluster status":       {},
		"cluster vote give":    {"1", requestAdvice},
		"cluster vote take":    {"1", requestAdvice},
		"consume":              {"t", ""},
		"copy":                 {"$DATA $NEW --follow 1h --verify", "resume"},
		"doctor":               {"", "no verdict"},
		"failover":             {"t 0", requestAdvice},
		"group delete":         {"g", requestAdvice},
		"group delete-offsets": {"g t", requestAdvice},
		"group describe":       {"g", ""},
		"group list":           {},
		"group reset":          {"g t", requestAdvice},
		"health":               {},
		"import":               {"kafka-lite $LITE $NEW", "resume"},
		"inspect":              {"$DATA/topics/t/partition-000000", ""},
		"lessons":              {},
		"lessons cells":        {"01", ""},
		"lessons judge":        {"01", "no verdict"},
		"lessons learn":        {},
		"lessons reset":        {"01", ""},
		"lessons start":        {},
		"notebook export":      {"$NOTEBOOK $NEW.html", ""},
		"notebook grade":       {"$NOTEBOOK $NOTEBOOK", ""},
		"notebook run":         {"$NOTEBOOK", ""},
		"notebook test":        {"$NOTEBOOK", ""},
		"produce":              {"t $NOTEBOOK", "nothing was stored"},
		"quota list":           {},
		"quota set":            {"--client c", requestAdvice},
		"recover":              {"t 0 --replica 1", requestAdvice},
		"repair":               {"$DATA", "not checked"},
		"sim":                  {"", "no verdict"},
		"sim play":             {"$SCHEDULE -o $NEW", "no verdict"},
		"sim replay":           {"$SCHEDULE", "no verdict"},
		"sim shrink":           {"", "no verdict"},
		"sim table":            {"", "no verdict"},
		"status":               {"t", ""},
		"topic add-partitions": {"t 1", requestAdvice},
		"topic alter":          {"t -p 2", requestAdvice},
		"topic create":         {"t", requestAdvice},
		"topic delete":         {"t", requestAdvice},
		"topic describe":       {"t", ""},
		"topic list":           {},
		"topic move":           {"t 0 --to 1", requestAdvice},
		"topic trim":           {"t --before end", requestAdvice},
		"user delete":          {"alice", requestAdvice},
		"user list":            {},
		"user set":             {"alice", "no password was set"},
	}

	// servers run until they are stopped.
	servers = []string{"cluster", "serve", "test-server"}

	// instants wait for nothing, so they finish their work despite a signal.
	instants = []string{
		"access", "cluster vote", "group", "man-pages", "notebook", "notebook strip", "quota",
		"topic", "user", "version",
	}
)

// hangingBroker returns the address of a listener that answers nothing.
func hangingBroker(t *testing.T) (string, net.Listener) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	return ln.Addr().String(), ln
}

func TestEveryCommandHandlesAnInterrupt(t *testing.T) {
	broker, _ := hangingBroker(t)
	_, port, _ := net.SplitHostPort(broker)
	t.Setenv("LOGBOOK_BROKERS", broker)
	t.Setenv("LOGBOOK_PORT", port)

	notebook := filepath.Join(t.TempDir(), "n.ipynb")
	book, err := os.ReadFile("../../../notebooks/experiment.ipynb")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(notebook, book, 0o600))

	lite := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(lite, "t/0"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(lite, "t/0/00000000000000000000.log"), nil, 0o600))

	expand := strings.NewReplacer(
		"$LITE", lite,
		"$BROKER", broker, "$DATA", newCopySource(t), "$NEW", filepath.Join(t.TempDir(), "new"),
		"$NOTEBOOK", notebook, "$SCHEDULE", "../../../testdata/sim/first-alive-quorum-cut.json",
	).Replace

	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()

	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
		path := strings.TrimPrefix(cmd.CommandPath(), "logbook ")
		assert.Equal(t, slices.Contains(servers, path), rulesOf(cmd).untilStopped, path)
		if !cmd.HasParent() || !cmd.Runnable() || slices.Contains(slices.Concat(servers, instants), path) {
			return
		}

		job, listed := jobs[path]
		if !assert.True(t, listed, "add %q to jobs, servers or instants", path) {
			return
		}
		end := runCommand(ctx, strings.NewReader("a\n"), io.Discard, path+" "+expand(job[0]))
		assert.True(t, end.interrupted, path)
		assert.Empty(t, end.stdout, path)
		assert.Regexp(t, "^logbook: interrupted", end.stderr, path)
		assert.Contains(t, end.stderr, job[1], path)
		assert.Equal(t, job[1] == requestAdvice, strings.Contains(end.stderr, requestAdvice), path)
	}
	walk(rootCommand())

	for flags, interrupted := range map[string]bool{
		"--follow":             false,
		"--group g":            false,
		"--from-group g":       true,
		"--follow --count 5":   true,
		"--follow --until 100": true,
		"--group g --count 5":  true,
	} {
		end := runCommand(ctx, nil, io.Discard, "consume t "+flags)
		assert.Equal(t, interrupted, end.interrupted, flags)
		assert.Zero(t, end.code, flags)
	}
}

// fuse is a context that cancels itself when it has been consulted a number of times.
type fuse struct {
	context.Context
	cancel func()
	left   atomic.Int64
}

func (f *fuse) burn() {
	if f.left.Add(-1) == 0 {
		f.cancel()
	}
}

func (f *fuse) Done() <-chan struct{} {
	f.burn()
	return f.Context.Done()
}

func (f *fuse) Err() error {
	f.burn()
	return f.Context.Err()
}

// newFuse returns a context that is canceled when it is consulted for the nth time.
func newFuse(t *testing.T, n int64) *fuse {
	ctx, cancel := context.WithCancel(t.Context())
	f := &fuse{Context: ctx, cancel: cancel}
	f.left.Store(n)
	return f
}

func TestFollowerStopsDuringAnOutage(t *testing.T) {
	t.Parallel()
	flags := " --timeout 1h -b " + refusingAddress(t)
	for n := range int64(12) {
		end := runCommand(newFuse(t, n+1), nil, io.Discard, "consume t --follow"+flags)
		assert.Equal(t, ending{}, end, "at %d", n+1)
	}
}

// Wherever the interrupt comes, a command prints its whole result, or fails.
func TestNoPartialResultSucceeds(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	for _, target := range []string{cluster.Server(1).Address(), t.TempDir()} {
		flags := " --timeout 1m -b " + target
		mustRunCommand(t, "", "topic create t -p 2"+flags)
		mustRunCommand(t, "a\nb\n", "produce t -p 1"+flags)
		mustRunCommand(t, "", "group reset g t"+flags)

		for _, line := range []string{
			"topic describe t", "group describe g", "group list", "consume t",
			"group reset g --to latest --dry-run", "topic trim t --before end --dry-run",
		} {
			whole := mustRunCommand(t, "", line+flags)
			for n, reached := int64(1), true; reached; n++ {
				f := newFuse(t, n)
				end := runCommand(f, nil, io.Discard, line+flags)
				reached = f.Context.Err() != nil

				switch {
				case !end.interrupted:
					require.Equal(t, ending{stdout: whole}, end, "%s, at %d", line+flags, n)
				case line != "consume t":
					require.Empty(t, end.stdout, "%s, at %d", line+flags, n)
				}
			}
		}
	}
}

// startHanging starts a command in its own process group, and waits until it has connected to the
// broker in $LOGBOOK_BROKERS. By then it handles signals.
func startHanging(t *testing.T, args ...string) (_ *exec.Cmd, output *strings.Builder) {
	broker, ln := hangingBroker(t)
	output = &strings.Builder{}
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "LOGBOOK_BROKERS="+broker)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Stdout, cmd.Stderr = output, output
	require.NoError(t, cmd.Start())

	conn, err := ln.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	_, err = bufio.NewReader(conn).ReadByte()
	require.NoError(t, err)
	return cmd, output
}

func TestInterruptedCommandEndsByTheSignal(t *testing.T) {
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(sig.String(), func(t *testing.T) {
			skipIfIgnored(t, sig)
			cmd, output := startHanging(t, logbookBinary, "topic", "create", "t", "--timeout", "1h")
			require.NoError(t, cmd.Process.Signal(sig))

			assert.EqualError(t, cmd.Wait(), "signal: "+sig.String())
			assert.Contains(t, output.String(), "logbook: interrupted before it finished\n")
		})
	}
}

// skipIfIgnored skips a test whose child processes would inherit an ignored signal, as under nohup.
func skipIfIgnored(t *testing.T, sig syscall.Signal) {
	if signal.Ignored(sig) {
		t.Skipf("the tests were started with the signal %q ignored", sig)
	}
}

func TestCtrlCStopsAShellLoop(t *testing.T) {
	t.Parallel()
	skipIfIgnored(t, syscall.SIGINT)
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("bash is not installed")
	}

	const loop = `for command in "topic list --timeout 1h" version; do "$0" $command; echo next; done`
	cmd, output := startHanging(t, "bash", "-c", loop, logbookBinary)
	require.NoError(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGINT))

	assert.Error(t, cmd.Wait())
	assert.Contains(t, output.String(), "interrupted")
	assert.NotContains(t, output.String(), "next")
}

// A script starts a background job with SIGINT ignored, so that signal cannot end the process.
func TestExitCodeStandsForAnIgnoredSignal(t *testing.T) {
	t.Parallel()
	const script = `trap '' INT; exec "$0" topic list --timeout 1h`
	cmd, output := startHanging(t, "sh", "-c", script, logbookBinary)
	require.NoError(t, cmd.Process.Signal(syscall.SIGINT))

	assert.EqualError(t, cmd.Wait(), "exit status 130")
	assert.Contains(t, output.String(), "interrupted")
}
