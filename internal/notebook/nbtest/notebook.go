package nbtest

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/ipynb"

	"logbook/internal/notebook/nbtest/expect"
)

// A notebook holds what a test depends on.
type notebook struct {
	path  string // as the user gave it
	dir   string // absolute
	name  string
	file  *expect.Notebook
	cells []*cell

	codeDigest string // the runner's digest of file

	solved bool // its test is of the kind Solved, and file has no outputs
}

// A cell is a code cell that is not empty.
type cell struct {
	number  int
	heading string
	text    string
	saved   expect.Cell
	stderr  string       // as it was saved
	stored  expect.Saved // what the test expects
}

// hasShellCommand reports whether a cell has a line that starts with !, or is a script.
func hasShellCommand(text string) bool {
	if words, _ := cells.CellMagic(text); words != nil {
		return words[0] != "%%writefile" && words[0] != "%%gx"
	}
	return slices.ContainsFunc(cells.Split(text).Commands, func(c cells.Command) bool { return c.Text[0] == '!' })
}

// interrupted reports whether the cell was saved after an interrupt. Stock GoNB prints the ^C that
// stored.Interrupted looks for only if Jupyter interrupts it with a signal.
func (c *cell) interrupted() bool {
	const status = "signal: interrupt\n"
	stderr := c.stderr
	if c.stored.Interrupted || c.endedInCommand() ||
		(c.stored.Failed && strings.HasSuffix(stderr, status)) {
		return true
	}

	// In stock GoNB, the cell goes on after an interrupted shell command. A command that reports its
	// own child's end prints part of a line or, like go run, has an exit status too.
	_, after, found := strings.Cut("\n"+stderr, "\n"+status)
	return found && !strings.HasPrefix(after, "exit status ") && hasShellCommand(c.text)
}

// endedInCommand reports whether an interrupt of a shell command has ended the cell.
func (c *cell) endedInCommand() bool {
	return !c.stored.Skipped && c.saved.HasError(cells.ErrCommandInterrupted.Error())
}

// ErrNoCode is wrapped by the error for a notebook that is empty, or for another kernel.
var ErrNoCode = errors.New("has no code to test")

func readNotebook(path string) (*notebook, error) {
	data, err := ipynb.ReadFile(path)
	if err != nil {
		return nil, err
	}
	file, err := expect.Parse(path, data)
	if err != nil {
		return nil, err
	}
	kernel := file.Metadata.KernelSpec
	language := cmp.Or(kernel.Language, file.Metadata.LanguageInfo.Name, "go")
	switch {
	case file.NBFormat == 0:
		return nil, fmt.Errorf("%s is not a Jupyter notebook: it has no nbformat", path)
	case file.NBFormat != 4:
		return nil, fmt.Errorf("%s has nbformat %d; open it in Jupyter and save it, which converts it to 4", path, file.NBFormat)
	case !strings.EqualFold(language, "go"):
		return nil, fmt.Errorf("%s %w: it is for the kernel %q, in %s, not in Go; choose a GoNB kernel and save it",
			path, ErrNoCode, cmp.Or(kernel.Name, language), language)
	}

	n := &notebook{path: path, name: filepath.Base(path), file: file}
	if n.dir, err = filepath.Abs(filepath.Dir(path)); err != nil {
		return nil, err
	}
	if err := n.readCells(); err != nil {
		return nil, err
	}
	return n, nil
}

// readCells sets the cells from the file.
func (n *notebook) readCells() error {
	n.cells = nil
	n.codeDigest = expect.Digest(n.file)
	heading := ""
	for _, f := range n.file.Cells {
		if f.Type == "markdown" {
			heading = LastHeading(f.Text(), heading)
		}
		if !f.HasCode() {
			continue
		}
		c := &cell{number: len(n.cells) + 1, heading: heading, text: f.Text(), saved: f, stored: f.Expected()}
		c.stderr = f.Stream("stderr")
		if c.stored.Err != nil {
			return fmt.Errorf("%s, cell %d: %w", n.path, c.number, c.stored.Err)
		}
		n.cells = append(n.cells, c)
	}
	if len(n.cells) == 0 {
		return fmt.Errorf("%s %w; if it is open in Jupyter, save it first", n.path, ErrNoCode)
	}
	return nil
}

// checkFileRules returns an error if the notebook asks both for a copy and for none.
func (n *notebook) checkFileRules() error {
	inPlace := slices.IndexFunc(n.cells, func(c *cell) bool { return c.stored.InPlace })
	copies := slices.IndexFunc(n.cells, func(c *cell) bool { return c.stored.Copies != nil })
	if inPlace < 0 || copies < 0 {
		return nil
	}
	return fmt.Errorf(`%s: cell %d has "test: in place", which copies nothing, but cell %d has `+
		`"test: copy"; remove one of them`, n.path, n.cells[inPlace].number, n.cells[copies].number)
}

// GoNB can be installed under any name, so a kernel that matches neither gets only a note.
var (
	gonbKernel    = regexp.MustCompile(`(?i)^$|gonb|logbook`)
	otherGoKernel = regexp.MustCompile(`(?i)\b(gophernotes|gomacro|gopyter|yaegi|lgo|igo)\b`)
)

// checkKernel returns an error if the notebook is for another Go kernel.
func (n *notebook) checkKernel() error {
	if name := n.file.Metadata.KernelSpec.Name; otherGoKernel.MatchString(name) {
		return fmt.Errorf("%s %w: it is for the kernel %q, not GoNB; choose a GoNB kernel, run it and save it",
			n.path, ErrNoCode, name)
	}
	return nil
}

// digest changes if the notebook's test does. Prose, execution counts and timings do not affect it.
func (n *notebook) digest() string {
	h := sha256.New()
	fmt.Fprintln(h, n.codeDigest)
	for _, c := range n.cells {
		fmt.Fprintf(h, "%q\n", c.heading)
		if c.stored.RichOnly != nil && !c.stored.IgnoresRich && !c.stored.Failed {
			fmt.Fprintln(h, "rich output")
		}
		if n.solved && c.isSolution() {
			fmt.Fprintln(h, "solution")
		}
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}
