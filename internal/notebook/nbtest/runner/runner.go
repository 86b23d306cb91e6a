// Package runner runs the cells of a notebook as the kernel does, among the files of package sandbox,
// and compares their output by the rules of package expect.
//
// Package nbtest joins the three into one file of each test that it generates, and gives their
// top-level names a prefix. So they may import only each other, cells.Split and the standard
// library, and must compile with Go 1.27.
package runner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"logbook/internal/notebook/nbtest/expect"
	"logbook/internal/notebook/nbtest/sandbox"
)

// A notebook is what the generated test knows about its notebook.
type notebook struct {
	name    string
	digest  string // see Digest
	command string // regenerates the test
	cells   []*cell
	paths   sandbox.Paths

	ephemeralBrokers bool // another library starts brokers, on ports that the system chooses

	solved     bool        // the exercises must pass, and saved outputs do not count
	statements []statement // if solved is set
}

const (
	// cellEnv tells a child process which cell it is.
	cellEnv = "LOGBOOK_TEST_CELL"
	// activeEnv lists the directory and the digest of each notebook test that is running,
	// innermost first.
	activeEnv = "LOGBOOK_TEST_NOTEBOOKS"
	// MarkdownEnv is set if a cell is to print the Markdown that it displays.
	MarkdownEnv = "LOGBOOK_TEST_MARKDOWN"
)

// session is nil in the process of a cell.
var session *kernel

// cleanup ends each run. It gets the directory that is LOGBOOK_LAB in the cells.
var cleanup = func(string) {}

// runMain is the body of TestMain. In the process of a cell, it runs that cell instead.
func runMain(m *testing.M, n notebook) {
	for _, c := range n.cells {
		if os.Getenv(cellEnv) != c.id() {
			continue
		}
		if c.main == nil {
			os.Exit(m.Run())
		}
		c.main()
		os.Exit(0)
	}

	testDir, err := os.Getwd()
	var file *expect.Notebook
	if err == nil {
		file, err = n.readNotebook(filepath.Dir(testDir))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}

	session = &kernel{notebook: n, testDir: testDir, saved: file.Outputs()}
	defer func() {
		session.stop()
		if session.movedOriginal {
			os.Exit(1)
		}
	}()
	m.Run()
}

// isStartedByItself reports whether one of the notebook's cells has started this process.
func (n *notebook) isStartedByItself() bool {
	return slices.Contains(filepath.SplitList(os.Getenv(activeEnv)), n.digest)
}

// readNotebook returns the notebook in dir, or an error if it has changed. A test may be kept
// without its notebook, which then counts as empty.
func (n *notebook) readNotebook(dir string) (*expect.Notebook, error) {
	file, err := expect.Read(filepath.Join(dir, n.name))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		fmt.Printf("%s is not in %s, so this test may be out of date\n", n.name, dir)
		return &expect.Notebook{}, nil
	case err != nil:
		return nil, err
	case n.solved:
		file.ClearOutputs()
	}

	if expect.Digest(file) != n.digest {
		problem := "has changed since this test was generated"
		if !file.HasOutputs() && !n.solved {
			problem += "; " + expect.NoOutputs
		}
		return nil, fmt.Errorf("%s %s; to regenerate the test, run in %s: %s",
			n.name, problem, dir, n.command)
	}
	return file, nil
}
