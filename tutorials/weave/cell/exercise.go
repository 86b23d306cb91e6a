package cell

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"logbook/tutorials/internal/graded"
)

// A grade is a verdict as lab.Exercise reports it.
type grade struct{ Verdict, Reason string }

func (g grade) String() string { return strings.TrimSuffix(g.Verdict+": "+g.Reason, ": ") }

// RunExercise is the test of a reader's answer in file. It runs the first cell, which grades it, and
// fails unless the verdict is PASSED. Without -short, it also runs the other cells, which try the
// answer in the engine. It prints the verdict last. lesson is the page that the cells come from.
func RunExercise(t *testing.T, file, lesson string) {
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt) // so that Main removes its files
	defer stop()

	verdicts := filepath.Join(t.TempDir(), "verdicts")
	output, crash := cells[0].try(ctx, "LOGBOOK_TEST_VERDICTS="+verdicts)
	g := lastGrade(verdicts)
	fmt.Print(strings.Replace(output, g.String()+"\n", "", 1))

	if !testing.Short() && g.Verdict != "NOT STARTED" && !strings.Contains(g.Reason, "infinite loop") {
		for _, c := range cells[1:] {
			if crash == "" {
				output, crash = c.try(ctx)
				fmt.Printf("## %s\n%s\n", c.Source, output)
			}
		}
		if len(cells) == 1 {
			fmt.Println("This lesson has no experiment that runs your answer in the engine.")
		}
	}

	switch {
	case crash != "":
		fmt.Println("FAILING:", crash)
	case g.Verdict == "PASSED":
		fmt.Printf("PASSED. Read on in %s.\n", lesson)
		return
	case g.Verdict == "NOT STARTED":
		fmt.Printf("%s, in %s\n", g, file)
	default:
		fmt.Println(g)
	}
	t.Fail()
}

// try runs a cell. If it crashes, its output is returned without the stack trace.
func (c *Cell) try(ctx context.Context, env ...string) (output, crash string) {
	cmd := c.command(ctx)
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()

	output = string(out)
	if err != nil {
		output, crash = cutCrash(output)
		crash = cmp.Or(crash, fmt.Sprintf("your code ended the program (%v)", err))
	}
	if output != "" && !strings.HasSuffix(output, "\n") {
		output += "\n"
	}
	return output, crash
}

var crashStart = regexp.MustCompile(`runtime: goroutine stack exceeds|(panic|fatal error): .*`)

// cutCrash returns what a program printed before it crashed, and the cause, if Go reported one.
func cutCrash(output string) (before, cause string) {
	at := crashStart.FindStringIndex(output)
	if at == nil {
		return output, ""
	}

	cause, stack := output[at[0]:at[1]], output[at[1]:]
	if strings.HasPrefix(cause, "runtime: ") {
		cause = "the stack overflowed; look for endless recursion"
		// The innermost call may not be the recursive one, but a grader's trace has only the first frames.
		if _, outer, ok := strings.Cut(stack, " frames elided"); ok {
			stack = outer
		}
	}
	return output[:at[0]], cause + graded.Place(stack)
}

func lastGrade(file string) grade {
	g := grade{"FAILING", "the program ended before its grader began"}
	data, _ := os.ReadFile(file) // it is missing if an initializer ended the program
	for d := json.NewDecoder(bytes.NewReader(data)); d.More(); {
		if err := d.Decode(&g); err != nil {
			return grade{"FAILING", fmt.Sprint("reading the grader's verdict: ", err)}
		}
	}
	return g
}
