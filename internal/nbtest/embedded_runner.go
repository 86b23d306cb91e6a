package nbtest

import (
	"embed"
	"sync"

	"logbook/internal/cells"
)

const runnerPreamble = "// This file runs the cells as the kernel does. " +
	"It is the same for every notebook.\n\n"

//go:embed runner/runner.go runner/cell.go runner/coverage.go runner/files.go
//go:embed runner/dates.go runner/exercises.go runner/moves.go runner/solved.go
//go:embed runner/keyboard.go runner/limits.go runner/names.go runner/redraw.go
//go:embed runner/buffer.go runner/commits.go runner/suggest.go
//go:embed runner/kernel.go runner/output.go runner/plan.go runner/saved.go runner/verdicts.go
var runnerFiles embed.FS

// runnerCode returns the runner as one file, without a package clause. Its names get a prefix, since
// they share a scope with the notebook's.
var runnerCode = sync.OnceValue(func() string {
	code, err := join(
		sourcePackage{cells.SplitFiles, ".", "notebookCells"},
		sourcePackage{runnerFiles, "runner", ""})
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
