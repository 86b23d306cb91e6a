package track

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Serve builds the reader's broker and runs it on a port until ctx is done. Its log is in mine/data, and its output goes
// to out. Serve returns an error that names the next thing to do unless the broker passes step 08 or step 15.
func Serve(ctx context.Context, root, port string, out io.Writer) error {
	handshake, _ := StepOf("08")
	records, _ := StepOf("15")
	results, err := Judge(ctx, root, handshake, records)
	switch {
	case err != nil:
		return err
	case results[1].State == Passed:
	case results[0].State == Passed:
		fmt.Fprintf(out, "clients can list the topic, but may not be able to produce or consume yet: %s\n", describeUnsolved(results[1]))
	default:
		return fmt.Errorf("your broker cannot serve clients yet: %s", describeUnsolved(results[0]))
	}
	program, err := buildBroker(ctx, root)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, program, "-port", port)
	cmd.Dir, cmd.Stdout, cmd.Stderr = root, out, out
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 5 * time.Second
	if err := cmd.Run(); err != nil && ctx.Err() == nil {
		return fmt.Errorf("your broker has stopped: %w", err)
	}
	return nil
}

// describeUnsolved says why a step does not pass, and how to see more.
func describeUnsolved(r Result) string {
	cause := strings.TrimSpace(r.Output)
	if i := slices.IndexFunc(r.Checks, func(c Check) bool { return c.State != Passed }); i >= 0 {
		cause = r.Checks[i].Message
	}
	return fmt.Sprintf("step %s does not pass.\n  %s\nTo check it again, run: make step N=%[1]s", r.Step.Lesson, strings.ReplaceAll(cause, "\n", "\n  "))
}

// buildBroker builds mine/serve and returns the program's path. It first copies the starter if mine predates it.
func buildBroker(ctx context.Context, root string) (string, error) {
	for _, f := range starterFiles(root) {
		to := filepath.Join(root, mine, f.to)
		if _, err := os.Lstat(to); filepath.Dir(f.to) != "serve" || !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := f.copyTo(to); err != nil {
			return "", err
		}
	}
	program := filepath.Join(root, ".build", "bin", "my-broker")
	build := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-o", program, "./"+mine+"/serve")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building %s/serve: %w\n%s", mine, err, out)
	}
	return program, nil
}
