// Package handout makes the students' copies of a teacher's notebooks, without solutions,
// hidden checks or outputs. It refuses unless a copy has every exercise, and none is solved.
package handout

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"logbook/internal/notebook/grading"
	"logbook/internal/notebook/ipynb"
)

// Result describes a handout.
type Result struct {
	Copies    []Copy   `json:"copies"`
	LeftOut   []string `json:"left_out,omitempty"`  // the other entries of the input directory
	Unchecked []string `json:"unchecked,omitempty"` // the other entries of the output directory
}

// A Copy is the student's version of one notebook.
type Copy struct {
	Notebook string `json:"notebook"`
	Path     string `json:"path"`
	Removed  int    `json:"removed"`          // the number of solution cells
	Hidden   int    `json:"hidden,omitempty"` // the number of other cells that are removed
	Changed  bool   `json:"changed"`

	source *ipynb.Notebook
	data   []byte
}

// Write copies the notebook in, or the notebooks in and below that directory, to out. It copies no
// other file, since any could be a solution. It replaces only unedited copies of its own, and
// writes nothing unless it can copy every notebook.
//
// It runs the notebooks' checks.
func Write(ctx context.Context, in, out string) (Result, error) {
	info, err := os.Stat(in)
	if err != nil {
		return Result{}, err
	}
	if out == "" {
		return Result{}, errors.New("the output path is empty; name a notebook or a directory")
	}

	plan := planFile
	if info.IsDir() {
		plan = planDirectory
	}
	r, err := plan(in, out)
	if err != nil {
		return Result{}, err
	}

	if err := checkEach(r.Copies, func(c Copy) error { return checkTarget(c.Path, r.Copies) }); err != nil {
		return Result{}, err
	}
	if err := checkEach(r.Copies, func(c Copy) error { return prove(ctx, c.source, c.Notebook) }); err != nil {
		return Result{}, err
	}

	for i, c := range r.Copies {
		old, err := os.ReadFile(c.Path)
		r.Copies[i].Changed = err != nil || !bytes.Equal(old, c.data)
	}
	return r, writeCopies(r.Copies)
}

func planFile(in, out string) (Result, error) {
	if info, err := os.Stat(out); !isNotebook(out) || err == nil && info.IsDir() {
		out = filepath.Join(out, filepath.Base(in))
	}

	n, err := ipynb.Read(in)
	if err != nil {
		return Result{}, err
	}
	c, err := newCopy(n, in, out)
	switch {
	case err != nil:
		return Result{}, err
	case c.Removed == 0:
		return Result{}, noSolutionError(in)
	case c.Removed+c.Hidden == len(n.Cells):
		return Result{}, fmt.Errorf("every cell of %s is tagged %q or %q; untag those that students get",
			in, grading.SolutionTag, grading.HiddenTag)
	}
	return Result{Copies: []Copy{c}}, nil
}

func planDirectory(in, out string) (r Result, err error) {
	if sameFile(in, out) {
		return r, fmt.Errorf("%s is the input; name another directory for the copies", out)
	}
	if info, err := os.Stat(out); isNotebook(out) || err == nil && !info.IsDir() {
		return r, fmt.Errorf("%s is a directory, so %s must be one too", in, out)
	}
	names, err := findNotebooks(in, out)
	if err != nil {
		return r, err
	}

	var errs []error
	var copied []string
	removed := 0
	for _, name := range names {
		c, ok, err := planEntry(in, out, name)
		errs = append(errs, err)
		if ok {
			r.Copies = append(r.Copies, c)
			copied = append(copied, name)
			removed += c.Removed
		}
	}
	if err := errors.Join(errs...); err != nil {
		return r, err
	}
	if removed == 0 {
		return r, noSolutionError(in)
	}

	if r.LeftOut, err = otherEntries(in, copied, out); err != nil {
		return r, err
	}
	r.Unchecked, err = otherEntries(out, copied, "")
	return r, err
}

// planEntry plans the copy of one notebook of a directory, and reports whether it gets one.
func planEntry(in, out, name string) (c Copy, ok bool, err error) {
	path := filepath.Join(in, name)
	n, err := ipynb.Read(path)
	if err != nil {
		return c, false, err
	}

	c, err = newCopy(n, path, filepath.Join(out, name))
	switch {
	case err != nil:
		return c, false, err
	case c.Removed == 0 && n.Metadata[digestKey] != nil:
		return c, false, nil // an earlier copy, which someone may have solved
	case c.Removed == 0 && (hasExercise(n) || solutionWord.MatchString(name)):
		return c, false, fmt.Errorf("%w, or an empty cell if it has none", noSolutionError(path))
	}
	return c, c.Removed+c.Hidden < len(n.Cells), nil
}

func noSolutionError(path string) error {
	return fmt.Errorf("%s has no cell tagged %q, so a copy could give away the answers; "+
		"tag each cell of a solution", path, grading.SolutionTag)
}

func newCopy(n *ipynb.Notebook, path, target string) (c Copy, err error) {
	c = Copy{Notebook: path, Path: target, source: n}
	for _, cell := range n.Cells {
		if cell.HasTag(grading.SolutionTag) {
			c.Removed++
		} else if isRemoved(cell) {
			c.Hidden++
		}
	}
	c.data, err = strip(n).Encode()
	return c, err
}

// checkTarget returns an error if a copy at path would replace someone's work.
func checkTarget(path string, copies []Copy) error {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	refuse := func(problem string) error { return fmt.Errorf("%s %s; write the copy elsewhere", path, problem) }
	for _, c := range copies {
		if sameFile(path, c.Notebook) {
			return refuse("is the input " + c.Notebook)
		}
	}
	if !info.Mode().IsRegular() {
		return refuse("is not a regular file")
	}

	switch n, err := ipynb.Read(path); {
	case errors.Is(err, fs.ErrPermission):
		return err
	case err != nil || n.Metadata[digestKey] == nil:
		return refuse("exists, and is not a copy that this command wrote")
	case n.Metadata[digestKey] != digest(n):
		return refuse("has been edited since it was written, so it is kept")
	}
	return nil
}

// checkEach returns the errors of all items.
func checkEach[T any](items []T, check func(T) error) error {
	var errs []error
	for _, item := range items {
		errs = append(errs, check(item))
	}
	return errors.Join(errs...)
}

func isNotebook(path string) bool { return strings.EqualFold(filepath.Ext(path), ".ipynb") }
