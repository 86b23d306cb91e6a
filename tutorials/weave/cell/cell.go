// Package cell runs the cells of a lesson as tests. Only the files that weave generates use it.
package cell

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"logbook/engine/lab"
	"logbook/internal/testcache"
)

// Cell is a code cell with a main body.
type Cell struct {
	Number int
	Body   func()
	Source string // file:line of the body in the literate source; for RunExercise and Show, its heading
	Want   string // expected output; see Diff
	// Changes is the number of the cell of which this is an edited version, or 0. For an edited version, Want holds
	// only some lines of the output, and Fails tells whether it exits with an error.
	Changes int
	Fails   bool
	ran     bool
}

const (
	cellEnv = "LOGBOOK_CELL"
	// scratchEnv names the root of lab's scratch directories.
	scratchEnv = "LOGBOOK_LAB"
)

// AnswerSuffix ends the name of a solution in a lesson's test, which has the stub too.
const AnswerSuffix = "Answer"

var cells []*Cell

// Main is a lesson's TestMain. In a child process started by Run, it runs one cell and exits. Otherwise it runs the
// tests in a temporary scratch directory.
func Main(m *testing.M, lesson []*Cell) { runLesson(lesson, m.Run) }

// Show is the main function of a reader's copy of a lesson. It runs the cells, and shows the output
// of those from number first on, and of any that fails. As in a notebook, later cells still run.
func Show(first int, lesson []*Cell) {
	runLesson(lesson, func() (code int) {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
		defer stop()

		for _, c := range cells {
			fmt.Printf("## Cell %d: %s\n", c.Number, c.Source)
			var held bytes.Buffer
			cmd := c.command(ctx)
			cmd.Stdout, cmd.Stderr = &held, &held
			if c.Number >= first {
				cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout
			}

			if err := cmd.Run(); ctx.Err() != nil {
				return 1
			} else if err != nil {
				fmt.Printf("%scell %d failed: %v\n", &held, c.Number, err)
				code = 1
			}
		}
		return code
	})
}

func runLesson(lesson []*Cell, run func() (exitCode int)) {
	cells = lesson
	if n, err := strconv.Atoi(os.Getenv(cellEnv)); err == nil {
		for _, c := range cells {
			if c.Number == n {
				c.Body()
				os.Exit(0)
			}
		}
		fmt.Fprintf(os.Stderr, "no cell %d\n", n)
		os.Exit(2)
	}
	dir, err := os.MkdirTemp("", "logbook-lesson-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	os.Setenv(scratchEnv, dir)
	code := run()
	stopBrokers(dir)
	os.RemoveAll(dir)
	os.Exit(code)
}

// stopBrokers stops the broker processes that the lesson left running. In a notebook, the kernel does that when it exits.
func stopBrokers(scratch string) {
	for _, entry := range lab.Must(os.ReadDir(scratch)) {
		if name, ok := strings.CutSuffix(entry.Name(), ".broker"); ok {
			lab.StopBroker(name)
		}
	}
}

// Run runs cell n in a child process and checks its output. Earlier cells that have not run yet run first, since they
// may create files that this one needs.
func Run(t *testing.T, n int) {
	t.Helper()
	i := slices.IndexFunc(cells, func(c *Cell) bool { return c.Number == n })
	if i < 0 {
		t.Fatalf("no cell %d", n)
	}
	for _, c := range cells {
		if c.Number < cmp.Or(cells[i].Changes, n) && !c.ran {
			c.run(t, false)
		}
	}
	for range runsPerCell {
		cells[i].run(t, true)
	}
}

// RunTests runs the tests of an edited %test cell, prints their results as the kernel does, and exits.
func RunTests(tests []testing.InternalTest) {
	os.Args = append(os.Args, "-test.v")
	testing.Main(regexp.MatchString, tests, nil, nil)
}

func (c *Cell) command(ctx context.Context) *exec.Cmd {
	cmd := exec.CommandContext(ctx, os.Args[0])
	cmd.Env = append(os.Environ(), cellEnv+"="+strconv.Itoa(c.Number))
	return cmd
}

func (c *Cell) run(t *testing.T, compare bool) {
	t.Helper()
	c.ran = true
	cmd := c.command(t.Context())
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	_, err := testcache.Run(cmd)
	got := strings.TrimRight(stdout.String(), "\n")
	if _, missing := exec.LookPath("python3"); missing != nil && strings.Contains(stderr.String(), "lab: there is no python3") {
		if compare {
			t.Skipf("%s: the cell runs the Python client, and python3 is not installed", c.Source)
		}
		return
	}
	if c.Changes != 0 {
		got = strings.ReplaceAll(got, AnswerSuffix, "") + "\n" + stderr.String()
		if (err != nil) != c.Fails {
			t.Fatalf("%s: the edited cell's error is %v, but the change has fails=%t\n%s", c.Source, err, c.Fails, got)
		}
		if line, missing := MissingLine(c.Want, got); missing {
			t.Errorf("%s: the edited cell does not print %q\n--- got:\n%s", c.Source, line, got)
		}
		return
	}
	if err != nil {
		t.Fatalf("%s: cell failed: %v\n%s\n%s", c.Source, err, got, stderr.String())
	}
	if diff := Diff(c.Want, got); compare && diff != "" {
		t.Errorf("%s: unexpected cell output: %s\n--- got:\n%s\n"+
			"--- if the new output is right, run: go run ./tutorials/weave -run -accept LESSON",
			c.Source, diff, got)
	}
}

// Diff describes the first difference between want and got, or returns "" if they match. In want, … matches any text
// within a line.
func Diff(want, got string) string {
	if want == got {
		return ""
	}
	w, g := strings.Split(want, "\n"), strings.Split(got, "\n")
	for i := range max(len(w), len(g)) {
		switch {
		case i >= len(w):
			return fmt.Sprintf("line %d is not expected: %q", i+1, g[i])
		case i >= len(g):
			return fmt.Sprintf("line %d is missing: %q", i+1, w[i])
		case !lineMatches(w[i], g[i]):
			return fmt.Sprintf("line %d is %q, expected %q", i+1, g[i], w[i])
		}
	}
	return ""
}

// MissingLine returns the first line of want that got lacks. The lines must be in order, but got may have others, and
// may be indented differently.
func MissingLine(want, got string) (line string, missing bool) {
	rest := strings.Split(got, "\n")
	for line := range strings.SplitSeq(want, "\n") {
		if line = strings.TrimSpace(line); line == "" || line == "…" {
			continue
		}
		i := slices.IndexFunc(rest, func(g string) bool { return lineMatches(line, strings.TrimSpace(g)) })
		if i < 0 {
			return line, true
		}
		rest = rest[i+1:]
	}
	return "", false
}

func lineMatches(want, got string) bool {
	want, got = strings.TrimRight(want, " "), strings.TrimRight(got, " ")
	if want == got {
		return true
	}
	if !strings.Contains(want, "…") {
		return false
	}
	parts := strings.Split(want, "…")
	for i := range parts {
		parts[i] = regexp.QuoteMeta(parts[i])
	}
	ok, err := regexp.MatchString("^"+strings.Join(parts, ".*")+"$", got)
	return err == nil && ok
}
