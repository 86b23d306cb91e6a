package nbtest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"logbook/internal/shell"
)

// Find returns the notebooks that a pattern names: a file, those in a directory, or for DIR/...
// also those below it. It leaves out hidden directories and others in which go test would not look.
func Find(pattern string) (paths []string, err error) {
	if isFile(pattern) {
		return []string{pattern}, nil
	}
	err = walk(pattern, isIgnoredByGo, func(path string, e fs.DirEntry) {
		if isNotebook(e) {
			paths = append(paths, path)
		}
	})
	return paths, err
}

// A LeftOut is a GoNB notebook whose test "go test ./..." would not run from above.
type LeftOut struct {
	Path   string
	Module string // the directory of its nested module, or "" if it is in a testdata directory
}

// Advice says how the notebook gets a test that CI runs.
func (l LeftOut) Advice() string {
	if l.Module == "" {
		return "go test ./... leaves out testdata, so to test the notebook, move it"
	}
	return "go test ./... leaves out its module, so CI needs the step: go -C " + shell.Quote(l.Module) +
		" test ./..."
}

// FindLeftOut returns the notebooks below DIR/... that Find leaves out because they are in a nested
// module or in testdata.
func FindLeftOut(pattern string) (found []LeftOut, err error) {
	if filepath.Base(pattern) != "..." {
		return nil, nil
	}

	root := filepath.Dir(filepath.Clean(pattern))
	err = walk(pattern, isIgnoredByName, func(path string, e fs.DirEntry) {
		if !isNotebook(e) {
			return
		}

		l := LeftOut{Path: path}
		inTestdata := false
		for dir := filepath.Dir(path); dir != root; dir = filepath.Dir(dir) {
			inTestdata = inTestdata || filepath.Base(dir) == "testdata"
			if l.Module == "" && isModule(dir) {
				l.Module = dir
			}
		}
		if inTestdata {
			l.Module = ""
		}
		if (inTestdata || l.Module != "") && mayHaveCode(path) {
			found = append(found, l)
		}
	})
	return found, err
}

// mayHaveCode reports whether a notebook is for GoNB and has code, or cannot be read.
func mayHaveCode(path string) bool {
	n, err := readNotebook(path)
	if err == nil {
		err = n.checkKernel()
	}
	return !errors.Is(err, ErrNoCode)
}

// FindOrphans returns the tests whose notebooks are gone, in the directories that Find and
// FindLeftOut search or beside a file.
func FindOrphans(pattern string) (orphans []Result, err error) {
	if isFile(pattern) {
		pattern = filepath.Dir(pattern)
	}
	err = walk(pattern, isIgnoredByName, func(path string, e fs.DirEntry) {
		if !e.IsDir() || !strings.HasSuffix(path, "-test") {
			return
		}
		d, err := readDirectory(path)
		if err != nil || d.owner == "" {
			return
		}
		if notebook := filepath.Join(filepath.Dir(path), d.owner); !isFile(notebook) {
			orphans = append(orphans, Result{Notebook: notebook, Directory: path})
		}
	})
	return orphans, err
}

// walk visits the entries of a directory, or for DIR/... also those below it.
func walk(pattern string, isIgnored func(dir string) bool, visit func(path string, e fs.DirEntry)) error {
	root := pattern
	recursive := filepath.Base(pattern) == "..."
	if recursive {
		root = filepath.Dir(filepath.Clean(pattern))
	}
	if _, err := os.Stat(root); err != nil {
		return err
	}

	root += string(filepath.Separator) // follows a symbolic link
	return filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		visit(path, e)
		if e.IsDir() && (!recursive || isIgnored(path)) {
			return fs.SkipDir
		}
		return nil
	})
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

func isNotebook(e fs.DirEntry) bool {
	return !e.IsDir() && strings.EqualFold(filepath.Ext(e.Name()), ".ipynb") && e.Name()[0] != '.'
}

func isModule(dir string) bool { return isFile(filepath.Join(dir, "go.mod")) }

// isIgnoredByName reports whether the notebooks in dir are not meant to have tests.
func isIgnoredByName(dir string) bool {
	name := filepath.Base(dir)
	return name[0] == '.' || name[0] == '_' || name == "vendor"
}

func isIgnoredByGo(dir string) bool {
	return isIgnoredByName(dir) || filepath.Base(dir) == "testdata" || isModule(dir)
}
