package runner

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"time"
)

// This file is for logbook notebook grade. Generated tests do not include it.

// A NotebookRun is one run of a notebook, as in its test, whose caller builds the cells' programs.
// Several runs may go on at once.
type NotebookRun struct {
	kernel notebookKernel
	cells  int
}

// A NotebookCommand is a line of a cell that starts with % or !, as a call of a kernel's method.
type NotebookCommand struct {
	Method string
	Args   []string
}

// A NotebookOutcome is what a cell has done.
type NotebookOutcome struct {
	Stderr string // without the middle, if it is long
	Grades []NotebookGrade
	Err    error
}

// StartNotebookRun copies the files for a notebook in dir. The cells get env besides the
// environment of this process.
func StartNotebookRun(dir string, paths NotebookPaths, env ...string) (*NotebookRun, error) {
	r := &NotebookRun{}
	k := &r.kernel
	k.paths = paths
	k.solved = true
	k.testDir = dir + string(filepath.Separator) + "." // there is no test, but its parent must be dir

	if err := k.restart(); err != nil {
		k.stop()
		return nil, err
	}
	k.env = append(k.env, env...)
	return r, nil
}

// Lab returns the directory that is LOGBOOK_LAB in the cells.
func (r *NotebookRun) Lab() string { return r.kernel.getenv("LOGBOOK_LAB") }

// Stop ends the cells' processes and removes their files.
func (r *NotebookRun) Stop() { r.kernel.stop() }

// RunCommands runs the commands of a cell. As in the kernel, the status of a shell is no error.
func (r *NotebookRun) RunCommands(ctx context.Context, commands []NotebookCommand) error {
	stop := context.AfterFunc(ctx, r.kernel.killGroup) // a background job may hold the output
	defer stop()

	return r.run(ctx, func(k *notebookKernel) {
		for _, c := range commands {
			k.call(c)
		}
	}).Err
}

// RunProgram runs the program of a cell.
func (r *NotebookRun) RunProgram(ctx context.Context, executable string) NotebookOutcome {
	return r.run(ctx, func(k *notebookKernel) {
		cmd := k.process(executable)
		cmd.WaitDelay = 5 * time.Second // for a child process that holds the output
		if err := k.wait(cmd); !errors.Is(err, exec.ErrWaitDelay) {
			k.current.err = err
		}
	})
}

func (r *NotebookRun) run(ctx context.Context, body func(*notebookKernel)) NotebookOutcome {
	r.cells++
	r.kernel.ctx = ctx
	result := r.kernel.run(&notebookCell{number: r.cells, commands: body})
	if errors.Is(result.err, errNotebookTimeout) {
		result.err = context.Cause(ctx)
	}
	return NotebookOutcome{result.stderr.String(), result.grades, result.err}
}

// call does what the code that a generated test has for a command would do.
func (k *notebookKernel) call(c NotebookCommand) {
	switch args := c.Args; c.Method {
	case "shell":
		k.shell(args[0])
	case "shellInTemp":
		k.shellInTemp(args[0])
	case "script":
		k.script(args[0], args[1], args[2:]...)
	case "install":
		k.install(args[0])
	case "setenv":
		k.setenv(args[0], args[1])
	case "cd":
		k.cd(args[0])
	case "writeFile":
		k.writeFile(args[0], args[1], args[2])
	case "capture":
		k.capture(args[0], args[1])
	case "omit":
		k.omit(args[0])
	default:
		panic("runner: unknown command " + c.Method)
	}
}
