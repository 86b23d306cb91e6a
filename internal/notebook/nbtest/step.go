package nbtest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/expect"
	"logbook/internal/notebook/nbtest/runner"
)

// A step is what the test does for a cell.
type step struct {
	*cell
	commands []runner.Command
	acts     bool     // one of the commands does something
	scripts  []string // the shell code that they run
	omitted  []string // the commands that cannot run in a test
	captures string   // the file of %capture
	program  *program // nil if the cell has no Go code to run
	skip     string   // why the cell, or its Go code, cannot run in a test
	fails    string   // why the test fails in any case
	seesPath bool     // its result may depend on the path of its package
}

// mayFail reports whether the tag raises-exception applies. It does not if the cell was saved
// without an error.
func (s *step) mayFail() bool {
	return s.stored.Raises && (s.stored.Failed || s.saved.Count == nil)
}

// failUncomparedOutput fails a cell whose saved rich output has no text that its test could compare.
func (s *step) failUncomparedOutput() {
	p := s.program
	if p == nil || p.compileError != "" || s.stored.IgnoresRich {
		return // the kernel shows the compiler's errors as HTML
	}

	kinds := s.stored.RichOnly
	if s.stored.Displays != nil && !s.printsDisplays() {
		kinds = append(slices.Clone(kinds), "text/plain")
	}
	if kinds != nil {
		s.fails = cmp.Or(s.fails, "its rich output ("+strings.Join(kinds, ", ")+") cannot be compared; "+
			"give it a text version with lab.ShowHTML or lab.ShowSVG, or print what matters "+
			"and add this line: // test: ignore rich output")
	}
}

// printsDisplays reports whether the text versions of the cell's rich output are printed outside a notebook, as Logbook's are.
func (s *step) printsDisplays() bool {
	p := s.program
	return p != nil && !p.reaches(gonbui, "SendData") && slices.ContainsFunc(p.Imports, func(i cells.Import) bool { return !isStandard(i) })
}

func (s *step) call(method string, args ...string) {
	s.commands = append(s.commands, runner.Command{Method: method, Args: args})
	s.acts = s.acts || method != "omit"
}

func (s *step) omit(command, why string) {
	text := fmt.Sprintf("%s (%s)", strings.Join(strings.Fields(command), " "), why)
	s.omitted = append(s.omitted, text)
	s.call("omit", text)
}

// callShell adds a command that runs script, unless it must not run in a test.
func (s *step) callShell(command, script, method string, args ...string) {
	switch {
	case s.stored.Skipped || s.interrupted():
	case expect.StartsTest(script):
		s.omit(command, "it would start a test from within this one")
	default:
		if logbookCommand.MatchString(expect.Code(script)) {
			s.call("install", commandPackage())
		}
		s.call(method, args...)
		s.scripts = append(s.scripts, script)
	}
}
