package nbtest

import (
	"embed"
	"sync"

	"logbook/internal/notebook/cells"
)

const runnerPreamble = "// This file runs the cells as the kernel does. " +
	"It is the same for every notebook.\n\n"

// runnerFiles holds the three packages, without their tests, rerun.go and run.go.
//
//go:embed sandbox/files.go sandbox/limits.go sandbox/moves.go sandbox/names.go sandbox/plan.go
//go:embed expect/comparison.go expect/dates.go expect/exercises.go expect/output.go expect/redraw.go
//go:embed expect/saved.go expect/suggest.go expect/tolerance.go expect/verdicts.go
//go:embed runner/buffer.go runner/cell.go runner/commits.go runner/coverage.go runner/exercises.go
//go:embed runner/kernel.go runner/keyboard.go runner/moves.go runner/runner.go runner/solved.go
//go:embed runner/verdicts.go
var runnerFiles embed.FS

// runnerCode returns the runner as one file, without a package clause. Its names get a prefix, since
// they share a scope with the notebook's.
var runnerCode = sync.OnceValue(func() string {
	code, err := join(
		sourcePackage{cells.SplitFiles, ".", "notebookCells"},
		sourcePackage{runnerFiles, "sandbox", "notebookSandbox"},
		sourcePackage{runnerFiles, "expect", "notebookExpect"},
		sourcePackage{runnerFiles, "runner", "notebook"})
	if err != nil {
		panic(err) // the files have been compiled
	}
	return code
})

var parsedRunner = sync.OnceValue(func() *cells.Syntax {
	x, err := cells.Split(runnerCode()).Parse()
	if err != nil {
		panic(err)
	}
	return x
})

// runnerNames returns the meanings of the runner's top-level names and imports.
func runnerNames() map[string]string {
	meanings := map[string]string{}
	for _, d := range parsedRunner().Declarations(0) {
		for _, name := range d.Names {
			meanings[name] = "runner"
		}
	}
	for _, i := range cells.Imports(parsedRunner().File) {
		meanings[i.Identifier()] = i.Path
	}
	return meanings
}
