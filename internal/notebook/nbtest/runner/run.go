package runner

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"time"

	"logbook/internal/notebook/nbtest/sandbox"
)

// This file is for logbook notebook grade. Generated tests do not include it.

// A Run is one run of a notebook, as in its test, whose caller builds the cells' programs.
// Several runs may go on at once.
type Run struct {
	kernel kernel
	cells  int
}

// A Command is a line of a cell that starts with % or !, as a call of a kernel's method.
type Command struct {
	Method string
	Args   []string
}

// An Outcome is what a cell has done.
type Outcome struct {
	Stderr string // without the middle, if it is long
	Grades []Grade
	Err    error
}

// StartRun copies the files for a notebook in dir.
func StartRun(dir string, paths sandbox.Paths) (*Run, error) {
	r := &Run{}
	k := &r.kernel
	k.paths = paths
	k.solved = true
	k.testDir = dir + string(filepath.Separator) + "." // there is no test, but its parent must be dir

	if err := k.restart(); err != nil {
		k.stop()
		return nil, err
	}
	return r, nil
}

// Lab returns the directory that is LOGBOOK_LAB in the cells.
func (r *Run) Lab() string { return r.kernel.getenv("LOGBOOK_LAB") }

// Stop ends the cells' processes and removes their files.
func (r *Run) Stop() { r.kernel.stop() }

// RunCommands runs the commands of a cell. As in the kernel, the status of a shell is no error.
func (r *Run) RunCommands(ctx context.Context, commands []Command) error {
	stop := context.AfterFunc(ctx, r.kernel.killGroup) // a background job may hold the output
	defer stop()

	return r.run(ctx, func(k *kernel) {
		for _, c := range commands {
			k.call(c)
		}
	}).Err
}

// RunProgram runs the program of a cell.
func (r *Run) RunProgram(ctx context.Context, executable string) Outcome {
	return r.run(ctx, func(k *kernel) {
		cmd := k.process(executable)
		cmd.WaitDelay = 5 * time.Second // for a child process that holds the output
		if err := k.wait(cmd); !errors.Is(err, exec.ErrWaitDelay) {
			k.current.err = err
		}
	})
}

func (r *Run) run(ctx context.Context, body func(*kernel)) Outcome {
	r.cells++
	r.kernel.ctx = ctx
	result := r.kernel.run(&cell{number: r.cells, commands: body})
	if errors.Is(result.err, errTimeout) {
		result.err = context.Cause(ctx)
	}
	return Outcome{result.stderr.String(), result.grades, result.err}
}

// call does what the code that a generated test has for a command would do.
func (k *kernel) call(c Command) {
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
