package main

import (
	"bytes"
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/server"
)

// ending is what a user sees of a command.
type ending struct {
	stdout, stderr string
	code           int
	interrupted    bool
}

// sharedText collects what several goroutines write.
type sharedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (s *sharedText) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(b)
}

func (s *sharedText) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

// runCommand runs a command line in this process. The end of ctx stands for a signal. What the
// command prints to standard error also goes to notes.
func runCommand(ctx context.Context, stdin io.Reader, notes io.Writer, line string) ending {
	return runWithOutput(ctx, stdin, io.Discard, notes, line)
}

// runWithOutput is like runCommand, and writes standard output to out first.
func runWithOutput(ctx context.Context, stdin io.Reader, out, notes io.Writer, line string) ending {
	var stdout, stderr sharedText
	root := rootCommand()
	root.SetIn(stdin)
	root.SetErr(io.MultiWriter(&stderr, notes))

	o := execute(ctx, root, strings.Fields(line), io.MultiWriter(out, &stdout))
	o.signaled = ctx.Err() != nil
	code, interrupted := o.report(&stderr)
	return ending{stdout.String(), stderr.String(), code, interrupted}
}

func mustRunCommand(t *testing.T, stdin, line string) (stdout string) {
	t.Helper()
	end := runCommand(t.Context(), strings.NewReader(stdin), io.Discard, line)
	require.Zero(t, end.code, "%s: %s", line, end.stderr)
	return end.stdout
}

// onWrite is a writer that calls a function, and discards the bytes.
type onWrite func() error

func (f onWrite) Write(b []byte) (int, error) { return len(b), f() }

// startInProcess starts a broker and returns a function that runs the CLI against it in this process. ACLs are enforced
// only if superUsers is not empty.
func startInProcess(t *testing.T, superUsers ...string) func(in string, typed ...string) (out, errOut string, err error) {
	address := kafkatest.Start(t, kafkatest.Options{Brokers: 1, Configure: func(_ int, c *server.Config) { c.SuperUsers = superUsers }}).Server(1).Address()
	return func(in string, typed ...string) (string, string, error) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		var out, errOut bytes.Buffer
		root := rootCommand()
		root.SetIn(strings.NewReader(in))
		root.SetOut(&out)
		root.SetErr(&errOut)
		root.SetArgs(append(typed, "--broker", address))
		err := root.ExecuteContext(ctx)
		return out.String(), errOut.String(), err
	}
}

// newCopySource returns a data directory with a record in topic "t", and the group "billing".
func newCopySource(t *testing.T) string {
	dir := t.TempDir()
	mustRunCommand(t, "", "topic create t -b "+dir)
	mustRunCommand(t, "a\n", "produce t -b "+dir)
	mustRunCommand(t, "", "group reset billing t --to 1 -b "+dir)
	return dir
}
