//go:build exhaustive

package track

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

// newReader returns a checkout after "make start". It links to this project's sources, and has its own mine.
func newReader(t *testing.T) string {
	t.Helper()
	testcache.DependOn("go.mod", "go.sum", "engine", "internal", "testdata", "tutorials")
	project, err := filepath.Abs(root)
	require.NoError(t, err)

	dir := t.TempDir()
	for _, name := range []string{"go.mod", "go.sum", "engine", "internal", "testdata", "tutorials"} {
		require.NoError(t, os.Symlink(filepath.Join(project, name), filepath.Join(dir, name)))
	}

	_, err = Start(dir)
	require.NoError(t, err)
	return dir
}

// solve copies a part's solution to mine, with the given pairs of old and new text replaced.
func solve(t *testing.T, dir, part string, edits ...string) {
	t.Helper()
	solution, err := os.ReadFile(filepath.Join("solutions", part, part+".go"))
	require.NoError(t, err)
	text := strings.NewReplacer(append(edits, "tutorials/track/solutions/", "mine/")...).Replace(string(solution))
	require.NoError(t, os.WriteFile(filepath.Join(dir, mine, part, part+".go"), []byte(text), 0o644))
}

// startServing runs Serve, and returns the broker's address, the output up to that address, and a function that stops it.
func startServing(t *testing.T, dir string) (address, output string, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r, w := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		ended <- Serve(ctx, dir, "0", w)
		w.Close()
	}()
	for lines := bufio.NewScanner(r); address == "" && lines.Scan(); {
		output += lines.Text() + "\n"
		if strings.Contains(lines.Text(), "listening on") {
			address = regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(lines.Text())
		}
	}
	go func() { _, _ = io.Copy(io.Discard, r) }()
	stop = func() {
		cancel()
		require.NoError(t, <-ended, output)
	}
	if address == "" {
		stop()
		t.Fatalf("the broker printed no address:\n%s", output)
	}
	return address, output, stop
}

func TestServeNamesTheUnsolvedStep(t *testing.T) {
	require.ErrorContains(t, Serve(t.Context(), t.TempDir(), "0", io.Discard), "run make start")

	dir := newReader(t)
	err := Serve(t.Context(), dir, "0", io.Discard)
	require.ErrorContains(t, err, "step 08 does not pass.\n  your turn: write Serve in broker.go")
	require.ErrorContains(t, err, "make step N=08")

	solve(t, dir, "broker")
	require.ErrorContains(t, Serve(t.Context(), dir, "0", io.Discard), "write Open in log.go")

	solve(t, dir, "log")
	solve(t, dir, "frames")
	solve(t, dir, "broker", ", kmsg.Produce: 3, kmsg.Fetch: 4, kmsg.ListOffsets: 1}", "}")
	require.NoError(t, os.RemoveAll(filepath.Join(dir, mine, "serve")), "as in a directory from an earlier release")
	_, output, stop := startServing(t, dir)
	stop()
	require.Contains(t, output, "step 15 does not pass")
}

// TestKcatSession runs each console block of README.md against a new process of the solutions' broker.
func TestKcatSession(t *testing.T) {
	if _, err := exec.LookPath("kcat"); err != nil {
		t.Skip("kcat is not installed")
	}
	dir := newReader(t)
	for _, part := range []string{"frames", "log", "broker"} {
		solve(t, dir, part)
	}
	page, err := os.ReadFile("README.md")
	require.NoError(t, err)
	sessions := regexp.MustCompile("(?s)```console(\n.*?)\n```").FindAllStringSubmatch(string(page), -1)
	require.Len(t, sessions, 2)
	for _, session := range sessions {
		address, _, stop := startServing(t, dir)
		for _, exchange := range strings.Split(strings.ReplaceAll(session[1], "127.0.0.1:9092", address), "\n$ ")[1:] {
			command, want, _ := strings.Cut(exchange, "\n")
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			cmd := exec.CommandContext(ctx, "sh", "-c", command)
			cmd.WaitDelay = time.Second
			out, err := cmd.CombinedOutput()
			cancel()
			require.NoError(t, err, "%s\n%s", command, out)
			if strings.HasSuffix(command, "-L") { // the page leaves out the headings
				require.Subset(t, strings.Split(string(out), "\n"), strings.Split(want, "\n"), command)
			} else {
				require.Equal(t, want, strings.TrimSuffix(string(out), "\n"), command)
			}
		}
		stop()
	}
}
