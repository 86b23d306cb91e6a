package nbtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/runner"
	"logbook/internal/notebook/nbtest/sandbox"
)

// A Workspace builds other programs in place of a notebook's cells, and runs them as the notebook's
// test would. Its methods may be called concurrently.
type Workspace struct {
	notebook *notebook
	module   *module
	steps    []*step
	paths    sandbox.Paths
	stopper  func() (string, error) // returns the program that stops a run's brokers
}

// OpenWorkspace opens the module of the notebook at path. Its runs do not see the files and
// directories in omitted.
func OpenWorkspace(ctx context.Context, path string, omitted []string) (*Workspace, error) {
	n, err := readNotebook(path)
	if err != nil {
		return nil, err
	}
	n.file.ClearOutputs()
	if err := n.readCells(); err != nil {
		return nil, err
	}

	w := &Workspace{notebook: n}
	if w.module, err = openModule(ctx, n); err != nil {
		return nil, err
	}
	k := newKernel(ctx, n, w.module.environment)
	for _, c := range n.cells {
		s, err := k.execute(c)
		if err != nil {
			w.Close()
			return nil, err
		}
		w.steps = append(w.steps, s)
	}

	k.module = w.module
	k.paths.inPlace = false // the runs must not see each other's files
	k.refuseOutsideCommits(w.steps)
	w.paths = k.paths.patterns()
	w.paths.MayMove, w.paths.Moved = k.paths.findMoves(w.steps)
	w.paths.Omitted = omitted
	w.stopper = sync.OnceValues(func() (string, error) {
		return w.Build(context.WithoutCancel(ctx), 1, fmt.Sprintf(brokerStopper, ModulePath()))
	})
	return w, nil
}

// brokerStopper does what stopBrokers does in a test.
const brokerStopper = `import ("os"; "strings"; "%s/engine/lab")

func main() {
	for _, e := range lab.Must(os.ReadDir(os.Getenv("LOGBOOK_LAB"))) {
		if name, ok := strings.CutSuffix(e.Name(), ".broker"); ok {
			lab.StopBroker(name)
		}
	}
}`

// Close removes the programs.
func (w *Workspace) Close() { w.module.close() }

// FixImports is the function FixImports in the notebook's module. If the code is at fault, the error
// is a *BuildError.
func (w *Workspace) FixImports(ctx context.Context, given []cells.Import, code string) ([]cells.Import, error) {
	return w.module.fixImports(ctx, given, code)
}

// Refusal returns why a test does not run the Go code of a cell, or "". Cells count from 1.
func (w *Workspace) Refusal(cell int) string {
	s := w.steps[cell-1]
	switch {
	case s.fails != "":
		return s.fails
	case s.program != nil && s.program.isTest:
		return "it has %test, so its statements do not run"
	}
	return s.skip
}

// A BuildError is the output of the go command for a program that does not build.
type BuildError struct{ Output string }

func (e *BuildError) Error() string { return e.Output }

// Build builds a file, which lacks its package clause, with the flags of a cell. It returns the
// executable, which is in a directory of its own, or a *BuildError.
func (w *Workspace) Build(ctx context.Context, cell int, code string) (executable string, err error) {
	dir, err := os.MkdirTemp(w.module.scratch, "build")
	if err != nil {
		return "", err
	}
	defer func() {
		if err != nil {
			os.RemoveAll(dir)
		}
	}()
	source := filepath.Join(dir, "main.go")
	if err := os.WriteFile(source, []byte("package main\n\n"+code), 0o600); err != nil {
		return "", err
	}

	// Leaving out the symbols saves much of the linker's time.
	executable = filepath.Join(dir, "cell.exe")
	args := []string{"build", "-o", executable, "-buildvcs=false", "-ldflags=-s -w"}
	if p := w.steps[cell-1].program; p != nil {
		args = append(args, p.goflags...)
	}
	modFlags, err := w.module.copyRequirements(dir)
	if err != nil {
		return "", err
	}

	cmd := w.module.command(ctx, "go", slices.Concat(args, modFlags, []string{source})...)
	cmd.Env = append(cmd.Env, "GOTMPDIR="+dir)
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", &BuildError{strings.ReplaceAll(string(out), dir+string(filepath.Separator), "")}
	}
	return executable, err
}

// A Run is one run of a workspace's notebook, with files and processes of its own.
type Run struct {
	*runner.Run
	workspace *Workspace
}

// Start begins a run.
func (w *Workspace) Start() (*Run, error) {
	r, err := runner.StartRun(w.notebook.dir, w.paths)
	if err != nil {
		return nil, err
	}
	return &Run{r, w}, nil
}

// RunCommandsOf runs the lines of a cell that start with % or !, or its script.
func (r *Run) RunCommandsOf(ctx context.Context, cell int) error {
	commands := r.workspace.steps[cell-1].commands
	if commands == nil {
		return nil
	}
	return r.RunCommands(ctx, commands)
}

// Stop ends the run, and the brokers that package lab has started for it.
func (r *Run) Stop() {
	entries, _ := os.ReadDir(r.Lab()) // it exists only if a cell has used it
	isBroker := func(e os.DirEntry) bool { return strings.HasSuffix(e.Name(), ".broker") }
	if slices.ContainsFunc(entries, isBroker) {
		if stopper, err := r.workspace.stopper(); err == nil { // or else they end after an hour
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			r.RunProgram(ctx, stopper)
			cancel()
		}
	}
	r.Run.Stop()
}
