// Package runner runs the cells of a notebook as the kernel does. Package nbtest copies it into
// each test that it generates, so it may import only the standard library and cells.Split, and must
// compile with Go 1.27. Its top-level names share a scope with the notebook's.
package runner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// A notebookTest is what the generated test knows about its notebook.
type notebookTest struct {
	name    string
	digest  string // see NotebookDigest
	command string // regenerates the test
	cells   []*notebookCell
	paths   NotebookPaths

	ephemeralBrokers bool // another library starts brokers, on ports that the system chooses

	solved     bool                // the exercises must pass, and saved outputs do not count
	statements []notebookStatement // if solved is set
}

const (
	// notebookCellEnv tells a child process which cell it is.
	notebookCellEnv = "LOGBOOK_TEST_CELL"
	// notebookActiveEnv lists the directory and the digest of each notebook test that is running,
	// innermost first.
	notebookActiveEnv = "LOGBOOK_TEST_NOTEBOOKS"
	// NotebookMarkdownEnv is set if a cell is to print the Markdown that it displays.
	NotebookMarkdownEnv = "LOGBOOK_TEST_MARKDOWN"
)

// notebookSession is nil in the process of a cell.
var notebookSession *notebookKernel

// notebookCleanup ends each run. It gets the directory that is LOGBOOK_LAB in the cells.
var notebookCleanup = func(string) {}

// runNotebook is the body of TestMain. In the process of a cell, it runs that cell instead.
func runNotebook(m *testing.M, n notebookTest) {
	for _, c := range n.cells {
		if os.Getenv(notebookCellEnv) != c.id() {
			continue
		}
		if c.main == nil {
			os.Exit(m.Run())
		}
		c.main()
		os.Exit(0)
	}

	testDir, err := os.Getwd()
	var file *NotebookFile
	if err == nil {
		file, err = n.readNotebook(filepath.Dir(testDir))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}

	notebookSession = &notebookKernel{notebookTest: n, testDir: testDir, saved: file.outputs()}
	defer func() {
		notebookSession.stop()
		if notebookSession.movedOriginal {
			os.Exit(1)
		}
	}()
	m.Run()
}

// isStartedByItself reports whether one of the notebook's cells has started this process.
func (n *notebookTest) isStartedByItself() bool {
	return slices.Contains(filepath.SplitList(os.Getenv(notebookActiveEnv)), n.digest)
}

// readNotebook returns the notebook in dir, or an error if it has changed. A test may be kept
// without its notebook, which then counts as empty.
func (n *notebookTest) readNotebook(dir string) (*NotebookFile, error) {
	file, err := NotebookRead(filepath.Join(dir, n.name))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		fmt.Printf("%s is not in %s, so this test may be out of date\n", n.name, dir)
		return &NotebookFile{}, nil
	case err != nil:
		return nil, err
	case n.solved:
		file.ClearOutputs()
	}

	if NotebookDigest(file) != n.digest {
		problem := "has changed since this test was generated"
		if !file.HasOutputs() && !n.solved {
			problem += "; " + NotebookNoOutputs
		}
		return nil, fmt.Errorf("%s %s; to regenerate the test, run in %s: %s",
			n.name, problem, dir, n.command)
	}
	return file, nil
}
