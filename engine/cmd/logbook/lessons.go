package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"logbook/internal/interrupt"
)

// lessonsCommand returns the "logbook lessons" command. It runs a separate program from the source checkout, so that
// the tutorial code is not linked into the broker binary.
func lessonsCommand(o *globalFlags) *cobra.Command {
	dir := "."
	run := func(name ...string) func(*cobra.Command, []string) error {
		return func(cmd *cobra.Command, a []string) error { return runLessons(cmd, dir, o.json, append(name, a...)...) }
	}
	cmd := &cobra.Command{
		Use: "lessons", Short: "Show your progress in the course and grade your work", Args: checkArgs(cobra.NoArgs),
		Long: `Lessons runs every grader and lists your progress on each lesson's exercise and on its longer
build step. An exercise counts in mine/exercises, or in its notebook as last saved.

Your work is in the mine/ directory of the checkout, which git ignores.`,
		Example: `  logbook lessons start
  logbook lessons judge 04
  logbook lessons`,
		RunE: run(),
	}
	cmd.PersistentFlags().StringVar(&dir, "project", ".", "any directory inside the Logbook checkout")
	cmd.AddCommand(withRules(&cobra.Command{
		Use: "start", Short: "Create mine/ with the starter code, the exercises and copies of the notebooks", Args: checkArgs(cobra.NoArgs),
		RunE: run("start"),
	}, rules{connects: toNothing}), withRules(&cobra.Command{
		Use: "learn [LESSON]", Short: "Do the exercises in your editor, graded on each save", Args: checkArgs(cobra.MaximumNArgs(1)),
		RunE: run("learn"),
	}, rules{connects: toNothing}), withRules(&cobra.Command{
		Use: "cells LESSON [CELL]", Short: "Run a lesson in mine/lessons up to a cell, without Jupyter", Args: checkArgs(cobra.RangeArgs(1, 2)),
		RunE: run("cells"),
	}, rules{connects: toNothing}), withRules(&cobra.Command{
		Use: "judge LESSON", Short: "Grade the build step of a lesson", Args: checkArgs(cobra.ExactArgs(1)),
		Long: `Judge explains each failed check, usually with the shortest sequence of events that reproduces it.

The exit code is 1 if a check failed, and 2 if the grader could not run.`,
		RunE: run("judge"),
	}, rules{connects: toNothing, onInterrupt: noVerdict}), withRules(&cobra.Command{
		Use: "reset LESSON", Short: "Restore a lesson's starter code, exercise and notebook, saving yours in mine/old", Args: checkArgs(cobra.ExactArgs(1)),
		RunE: run("reset"),
	}, rules{connects: toNothing, deletes: true}))
	return withRules(cmd, rules{connects: toNothing})
}

// lessonsProgram is the path of the lessons command within the checkout.
const lessonsProgram = "tutorials/track/cmd/lessons"

// runLessons builds and runs the program behind "logbook lessons", from the source checkout that contains dir.
func runLessons(cmd *cobra.Command, dir string, json bool, args ...string) error {
	failed := exitFailed
	if len(args) > 0 && args[0] == "judge" {
		// "logbook lessons judge" reserves exit code 1 for a wrong build step, so any other failure exits with 2.
		failed = exitUsage
	}
	root, err := findCheckout(dir)
	if err != nil {
		return &hintedError{err, failed, ""}
	}
	program := filepath.Join(root, ".build", "bin", "lessons")
	if runtime.GOOS == "windows" {
		program += ".exe"
	}
	build := exec.CommandContext(cmd.Context(), "go", "build", "-o", program, "./"+lessonsProgram)
	build.Dir = root
	build.Env = append(os.Environ(), "GOWORK=off") // an enclosing workspace may omit the checkout
	var out bytes.Buffer
	build.Stdout, build.Stderr = &out, &out
	switch err := interrupt.RunGroup(build); {
	case cmd.Context().Err() != nil:
		return cmd.Context().Err()
	case errors.Is(err, exec.ErrNotFound):
		return &hintedError{errors.New("the lessons need the go command, which is not in PATH"), failed, "install Go: https://go.dev/dl"}
	case err != nil:
		return &hintedError{fmt.Errorf("building %s in %s: %w\n%s", lessonsProgram, root, err, bytes.TrimSpace(out.Bytes())), failed, ""}
	}

	p := exec.CommandContext(cmd.Context(), program, append([]string{"-project", root, fmt.Sprintf("-json=%t", json)}, args...)...)
	p.Cancel = func() error { return p.Process.Signal(os.Interrupt) } // lets it stop its go test
	var stdout, stderr bytes.Buffer
	p.Stdout, p.Stderr = &stdout, &stderr
	if len(args) > 0 && (args[0] == "learn" || args[0] == "cells") {
		p.Stdin, p.Stdout = os.Stdin, os.Stdout // learn needs the terminal itself
	}
	err = p.Run()
	_, _ = stdout.WriteTo(cmd.OutOrStdout()) // main reports a failure

	// The exit code is -1 if the program did not start, or if a signal ended it.
	switch code := p.ProcessState.ExitCode(); {
	case code == 0:
		return nil
	case cmd.Context().Err() != nil:
		return cmd.Context().Err()
	case code < 0 || stderr.Len() == 0:
		return &hintedError{fmt.Errorf("running %s: %w", program, err), failed, ""}
	default:
		return &hintedError{errors.New(strings.TrimSpace(stderr.String())), code, ""}
	}
}

// findCheckout returns the root of the Logbook checkout that contains dir.
func findCheckout(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	for at := dir; ; at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, filepath.FromSlash(lessonsProgram))); err == nil {
			return at, nil
		}
		if filepath.Dir(at) == at {
			return "", fmt.Errorf("%s is not in a checkout of Logbook; clone the repository and run this command inside it", dir)
		}
	}
}
