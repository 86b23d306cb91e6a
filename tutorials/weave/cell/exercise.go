package cell

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// A grade is a verdict as lab.Exercise reports it.
type grade struct{ Verdict, Reason string }

// RunExercise is the test of a reader's answer in file. It runs the first cell, which grades it, and
// fails unless the verdict is PASSED. Without -short, it then runs the other cells, which try the
// answer in the engine. lesson is the page that they come from.
func RunExercise(t *testing.T, file, lesson string) {
	verdicts := filepath.Join(t.TempDir(), "verdicts")
	err := cells[0].show("LOGBOOK_TEST_VERDICTS=" + verdicts)

	g := lastGrade(verdicts)
	if g.Verdict != "PASSED" {
		t.Fail()
	}
	switch {
	case err != nil || g.Verdict == "":
		fmt.Printf("FAILING: the program ended before the grader did (%v); a crash names its cause in its first line\n", err)
		t.FailNow()
	case g.Verdict == "NOT STARTED":
		fmt.Printf("Write it in %s. The task and its hints are in %s.\n", file, lesson)
		return
	case testing.Short():
		return
	}

	if len(cells) > 1 {
		fmt.Println("\nThe lesson now tries your answer. A name that is not in your file is one of its wrong answers.")
	}
	for _, c := range cells[1:] {
		fmt.Printf("\n## %s\n", c.Source)
		if err := c.show(); err != nil {
			fmt.Printf("FAILING: the cell ended with: %v\n", err)
			t.FailNow()
		}
	}

	switch {
	case !t.Failed():
		fmt.Printf("\nPASSED. Read on in %s; make lessons names your next exercise.\n", lesson)
	case len(cells) > 1:
		fmt.Printf("\n%s: %s\n", g.Verdict, g.Reason)
	}
}

// show runs a cell with its output on the screen.
func (c *Cell) show(env ...string) error {
	cmd := c.command()
	cmd.Env = append(cmd.Env, env...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout
	return cmd.Run()
}

func lastGrade(file string) (g grade) {
	data, _ := os.ReadFile(file) // it is missing if an initializer ended the program
	for d := json.NewDecoder(bytes.NewReader(data)); d.More(); {
		if d.Decode(&g) != nil {
			return grade{}
		}
	}
	return g
}
