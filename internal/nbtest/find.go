package nbtest

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Find returns the notebooks that a pattern names: a file, those in a directory, or for DIR/...
// also those below it. It leaves out hidden directories and others in which go test would not look.
func Find(pattern string) (paths []string, err error) {
	if isFile(pattern) {
		return []string{pattern}, nil
	}
	err = walk(pattern, func(path string, e fs.DirEntry) {
		if !e.IsDir() && strings.EqualFold(filepath.Ext(path), ".ipynb") && e.Name()[0] != '.' {
			paths = append(paths, path)
		}
	})
	return paths, err
}

// FindOrphans returns the tests whose notebooks are gone, in the directories that Find searches or
// beside a file.
func FindOrphans(pattern string) (orphans []Result, err error) {
	if isFile(pattern) {
		pattern = filepath.Dir(pattern)
	}
	err = walk(pattern, func(path string, e fs.DirEntry) {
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
func walk(pattern string, visit func(path string, e fs.DirEntry)) error {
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
		if e.IsDir() && (!recursive || isIgnoredDir(path)) {
			return fs.SkipDir
		}
		return nil
	})
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

func isIgnoredDir(dir string) bool {
	name := filepath.Base(dir)
	if name[0] == '.' || name[0] == '_' || slices.Contains([]string{"testdata", "vendor"}, name) {
		return true
	}
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil
}
