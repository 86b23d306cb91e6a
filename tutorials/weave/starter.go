package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"logbook/internal/nbtest"
)

// starterName is the notebook from which readers begin their own. It is not a lesson: it is edited in Jupyter, and has no
// other source.
const starterName = "experiment"

// shellFailure matches what the kernel prints for a shell command that fails, which does not fail the cell.
var shellFailure = regexp.MustCompile(`"exit status \d+\\n"`)

// checkStarter executes the starter notebook in the kernel and checks its stored outputs. Then it runs the notebook's test.
// It works on a copy inside the module, since the notebook writes that test beside itself.
func (o *options) checkStarter() error {
	tracked := filepath.Join(o.root, o.notebookFile(starterName))
	book, err := os.ReadFile(tracked)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(filepath.Join(o.root, ".build"), "starter-")
	if err != nil {
		return fmt.Errorf("%w (run: make tools)", err)
	}
	defer os.RemoveAll(dir)
	file, result := filepath.Join(dir, starterName+".ipynb"), filepath.Join(dir, "result.json")
	if err := os.WriteFile(file, book, 0o644); err != nil {
		return err
	}
	ran, err := o.runKernel(starterName, dir, book)
	if err != nil {
		return err
	}
	if err := os.WriteFile(result, ran, 0o644); err != nil {
		return err
	}
	if err := nbtest.CompareRuns(tracked, result); err != nil {
		return err
	}
	if status := shellFailure.Find(ran); status != nil {
		return fmt.Errorf("%s: a shell command ended with %s", o.notebookFile(starterName), status)
	}
	for _, command := range [][]string{{filepath.Join(o.root, "tools", "bin", "logbook"), "notebook", "test", file}, {"go", "test", "./..."}} {
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: its test failed: %w\n%s", o.notebookFile(starterName), err, bytes.TrimSpace(out))
		}
	}
	fmt.Println("executed and tested", o.notebookFile(starterName))
	return nil
}
