package nbtest

import (
	"fmt"
	"go/token"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/expect"
	"logbook/internal/notebook/nbtest/runner"
)

// notes returns what the user should know about the test.
func (g *generator) notes(m *module) (notes []string) {
	var imports []cells.Import
	var unrun []string
	if name := g.notebook.file.Metadata.KernelSpec.Name; !gonbKernel.MatchString(name) {
		notes = append(notes, fmt.Sprintf("it is for the kernel %q; the test works only if that is GoNB", name))
	}
	for _, s := range g.steps {
		note := func(format string, args ...any) {
			notes = append(notes, fmt.Sprintf("cell %d ", s.number)+fmt.Sprintf(format, args...))
		}
		p := s.program
		if p != nil {
			imports = append(imports, p.Imports...)
		}
		switch {
		case p != nil && p.compileError != "" && !p.unresolved && !s.mayFail():
			note("does not compile, so its test fails: %s%s", p.compileError, m.undefinedAdvice(p))
		case s.fails != "":
			note("fails its test: %s", s.fails)
		case s.skip != "":
			note("is skipped: %s", s.skip)
		case !s.stored.Raises && s.saved.Verdict() == expect.Failing:
			note("fails its test: %s", runner.FailingExercise)
		case s.saved.Verdict() == expect.NotStarted:
			note("has an exercise that is NOT STARTED, which its test accepts")
		case p != nil && p.isTest && p.reaches("fmt", "Print", "Printf", "Println"):
			note("prints text that is not compared, since assertions decide a %%test cell")
		case s.stored.Ignored == expect.NeverRun && g.needsTest(s) && !g.notebook.solved:
			unrun = append(unrun, fmt.Sprint(s.number))
		}
		if p != nil && p.isTest && p.mayReadKeyboard() {
			note("has code that can read the keyboard; its test is stopped and skipped only if it does")
		}
		for _, comment := range s.stored.Unknown {
			note("has the comment %q, which is not a rule and has no effect; see logbook notebook test --help", comment)
		}
		if s.skip == "" && p != nil && p.isTest && p.Body().Text != "" {
			note("does not run its main function or %%%% part, because it has %%test; split the cell")
		}
		for _, command := range s.omitted {
			note("runs without: %s", command)
		}
	}
	if unrun != nil {
		notes = append(notes, "no output is stored, so none is compared, for cell "+strings.Join(unrun, ", ")+"; run the notebook and save it first")
	}
	if advice := m.advice(imports); advice != "" {
		notes = append(notes, advice)
	}
	return notes
}

// undefinedAdvice returns advice if a program fails to compile because it uses a package that it does not import.
func (m *module) undefinedAdvice(p *program) string {
	_, name, _ := strings.Cut(p.compileError, "undefined: ")
	if !token.IsIdentifier(name) {
		return ""
	}
	for use := range p.reach(cells.Calls) {
		if strings.HasPrefix(use, name+".") && !m.hasLogbook() {
			return "; if that is a package, import it in the cell, or add its module to go.mod (for Logbook: " + addLogbook() + ")"
		} else if strings.HasPrefix(use, name+".") {
			return "; if that is a package, import it in the cell"
		}
	}
	return ""
}

// advice returns what to do if the module's own go.mod and go.sum do not provide the imports, or "".
func (m *module) advice(imports []cells.Import) string {
	var paths []string
	for _, i := range imports {
		if !isStandard(i) {
			paths = append(paths, i.Path)
		}
	}
	if paths == nil {
		return ""
	}
	failed, err := m.listErrors([]string{"GOFLAGS=" + m.goflags + " "}, append([]string{"--"}, paths...)...)
	if err == nil && failed == nil {
		return ""
	}
	what, command := "a requirement", "go mod tidy"
	if failed != nil {
		what = "the module of " + failed[0].ImportPath
	}
	if slices.ContainsFunc(imports, isLogbook) && !m.hasLogbook() {
		what, command = "Logbook", addLogbook()+" && "+command
	}
	return fmt.Sprintf("go.mod or go.sum lacks %s; before go test, run in %s: %s", what, m.root, command)
}

func addLogbook() string {
	if isPublished() {
		return "go get " + ModulePath()
	}
	return fmt.Sprintf("go mod edit -require %[1]s@v0.0.0 -replace %[1]s=/path/to/logbook", ModulePath())
}
