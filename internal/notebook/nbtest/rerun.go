package nbtest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/expect"
	"logbook/internal/notebook/nbtest/runner"
)

// A CellRun says how to run a cell again in the kernel, by the rules of its test.
type CellRun struct {
	Number int // among the cells that have code
	Saved  expect.Cell
	Code   string // what to send to the kernel; it may be empty
	Skip   string // if it is set, Code only prepares for later cells, and the saved output stays
}

// PlanRerun returns a run for each cell that has code. It compiles nothing. It finds packages that
// cells do not import from the working directory's module, which a workspace around it may leave out.
func PlanRerun(ctx context.Context, path string) ([]CellRun, error) {
	n, err := readNotebook(path)
	if err != nil {
		return nil, err
	}
	if err := n.checkKernel(); err != nil {
		return nil, err
	}

	var runs []CellRun
	k := newKernel(ctx, n, environment{variables: []string{"GOWORK=off"}})
	for _, c := range n.cells {
		s, err := k.execute(c)
		if err != nil {
			return nil, err
		}
		if s.skip == "" && c.interrupted() {
			return nil, fmt.Errorf("%s, cell %d: %s; to run it, clear its output", path, c.number, s.fails)
		}
		runs = append(runs, s.rerun())
	}
	return runs, nil
}

// HasTest reports whether a test was generated from the notebook at path.
func HasTest(path string) (bool, error) {
	n, d, err := open(path)
	return err == nil && d.owner == n.name, err
}

func (s *step) rerun() CellRun {
	run := CellRun{Number: s.number, Saved: s.saved, Skip: s.skip}
	if p := s.program; p != nil && p.isTest && p.mayReadKeyboard() {
		run.Skip = "it may read the keyboard" // unlike a test, the kernel would wait for input
	}
	if magic, _ := cells.CellMagic(s.text); magic != nil || s.stored.Excluded {
		if run.Skip == "" {
			run.Code = s.text
		}
		return run
	}

	source := cells.Split(s.text)
	commands := slices.DeleteFunc(slices.Clone(source.Commands), s.withholds)
	if !source.HasGo && !s.stored.Skipped && len(commands) == len(source.Commands) &&
		slices.ContainsFunc(commands, isForKernelModule) {
		run.Skip = "" // a test has no use for these commands, but the kernel does
	}

	if run.Skip == "" {
		run.Code = withoutCommands(s.text, source.Commands, s.withholds)
	} else {
		run.Code = preparation(source, commands)
	}
	return run
}

// withholds reports whether a command must not run, because the cell's test would not run it.
func (s *step) withholds(c cells.Command) bool {
	name, _ := c.Magic()
	switch {
	case name == "with_inputs" || name == "with_password":
		return true
	case c.Text[0] == '!' && (s.stored.Skipped || s.interrupted()):
		return true
	case isForKernelModule(c):
		return false
	}

	// A cell that omits all of its commands names them in its reason to be skipped.
	omitted := strings.Join(s.omitted, "; ") + s.skip
	return strings.Contains(omitted, strings.Join(strings.Fields(c.Text), " ")+" (")
}

func isForKernelModule(c cells.Command) bool {
	name, _ := c.Magic()
	script, inTemp := strings.CutPrefix(strings.TrimSpace(c.Text[1:]), "*")
	return name == "goworkfix" || (c.Text[0] == '!' && inTemp && moduleCommand.MatchString(expect.Code(script)))
}

// withoutCommands empties the lines of some commands, so that the other lines keep their numbers.
func withoutCommands(text string, commands []cells.Command, remove func(cells.Command) bool) string {
	lines := strings.Split(text, "\n")
	for _, c := range commands {
		if remove(c) {
			clear(lines[c.Line-1 : c.LastLine])
		}
	}
	return strings.Join(lines, "\n")
}

// lastingMagics are the commands whose effect outlasts their cell.
var lastingMagics = []string{"autoget", "cd", "env", "goflags", "goworkfix", "noautoget", "remove", "reset", "rm"}

// preparation returns what later cells need of a skipped one: its declarations and some commands.
func preparation(source *cells.Source, commands []cells.Command) string {
	var lines []string
	for _, c := range commands {
		if name, _ := c.Magic(); c.Text[0] == '!' || slices.Contains(lastingMagics, name) {
			lines = append(lines, c.Text)
		}
	}

	if declarations, _, _, err := source.CutMain(); err == nil && strings.TrimSpace(declarations) != "" {
		lines = append(lines, cells.DeclareOnly, "", strings.TrimRight(declarations, "\n"))
	}
	return strings.Join(lines, "\n")
}

// failedCommand matches the line with which the kernel reports a failed shell command.
var failedCommand = regexp.MustCompile(`(?m)(exit status [1-9]\d*|signal: [a-z ]+)$`)

// Check returns an error if a new run of the cell has failed, and the notebook does not expect that.
func (r CellRun) Check(again expect.Cell) error {
	const advice = "; if that is intended, give the cell the tag raises-exception"
	statuses := func(c expect.Cell) []string { return failedCommand.FindAllString(c.Stored().Stderr, -1) }

	switch {
	case again.Expected().Raises:
		return nil
	case again.Stored().Failed:
		return errors.New("it failed" + advice)
	case again.Verdict() == expect.Failing:
		return errors.New(runner.FailingExercise)
	case hasShellCommand(r.Code) && statuses(again) != nil && !slices.Equal(statuses(again), statuses(r.Saved)):
		return errors.New("a shell command failed" + advice)
	}
	return nil
}
