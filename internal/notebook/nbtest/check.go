package nbtest

import (
	"bytes"
	"cmp"
	"fmt"

	"logbook/internal/notebook/nbtest/expect"
	"logbook/internal/shell"
)

// Check is CheckKind for the kind Existing.
func Check(path string) (Result, error) { return CheckKind(path, Existing) }

// CheckKind returns an error if the test of the notebook at path is missing, stale, edited, of
// another kind or from another release. It does not need the go command.
func CheckKind(path string, kind Kind) (Result, error) {
	n, d, err := openAs(path, kind)
	if err != nil {
		return Result{}, err
	}
	digests := digestLine.FindSubmatch(d.files[testFile])
	command := cmp.Or(logbookCommandIn(n.dir, "."), runningCommand()) + " notebook test "
	if n.solved {
		command += "--solved "
	} else if d.isSolved() {
		command += "--solved=false "
	}
	command += shell.Quote(path)

	var problem string
	switch {
	case digests == nil:
		if err := n.checkKernel(); err != nil {
			return Result{}, err
		}
		problem = "has no test in " + d.path
	case d.isSolved() != n.solved:
		problem = "has another kind of test in " + d.path
	case string(digests[1]) != n.digest():
		problem = "has changed since its test in " + d.path + " was generated"
		if !n.file.HasOutputs() && !n.solved {
			problem += "; " + expect.NoOutputs
		}
	case string(digests[2]) != digestFiles(d.files):
		problem = "has a test in " + d.path + " whose files were edited or removed"
	case !d.hasCurrentRunner():
		problem = "has a test in " + d.path + " from another release, which may miss failures or " +
			"change your files"
	default:
		return Result{Notebook: path, Directory: d.path}, nil
	}
	return Result{}, fmt.Errorf("%s %s; run: %s", path, problem, command)
}

// hasCurrentRunner reports whether the test runs its cells as one from this release would.
func (d *directory) hasCurrentRunner() bool {
	current, err := goFile(runnerPreamble, runnerCode())
	return err == nil && bytes.HasSuffix(d.files[runnerFile], current)
}
