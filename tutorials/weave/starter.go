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
	"slices"

	"logbook/internal/notebook/nbtest"
	"logbook/tutorials/internal/course"
)

func isStarter(name string) bool { return slices.Contains(course.Starters, name) }

// shellFailure matches what the kernel prints for a shell command that fails, which does not fail the cell.
var shellFailure = regexp.MustCompile(`"exit status \d+\\n"`)

// checkStarter executes a starter notebook in the kernel and checks its stored outputs. Then it runs the notebook's test.
// It works on a copy inside the module, since the notebook writes that test beside itself.
func (o *options) checkStarter(name string) error {
	tracked := filepath.Join(o.root, o.notebookFile(name))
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
	file, result := filepath.Join(dir, name+".ipynb"), filepath.Join(dir, "result.json")
	if err := os.WriteFile(file, book, 0o644); err != nil {
		return err
	}
	ran, _, err := o.runKernel(name, dir, book)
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
		return fmt.Errorf("%s: a shell command ended with %s", o.notebookFile(name), status)
	}
	for _, command := range [][]string{{filepath.Join(o.root, "tools", "bin", "logbook"), "notebook", "test", file}, {"go", "test", "./..."}} {
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: its test failed: %w\n%s", o.notebookFile(name), err, bytes.TrimSpace(out))
		}
	}
	fmt.Println("executed and tested", o.notebookFile(name))
	return nil
}
