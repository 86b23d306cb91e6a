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
	root := pattern
	recursive := filepath.Base(pattern) == "..."
	if recursive {
		root = filepath.Dir(filepath.Clean(pattern))
	}
	info, err := os.Stat(root)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []string{pattern}, nil
	}

	root += string(filepath.Separator) // follows a symbolic link
	err = filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil || path == root:
			return err
		case e.IsDir() && (!recursive || isIgnoredDir(path)):
			return fs.SkipDir
		case !e.IsDir() && strings.EqualFold(filepath.Ext(path), ".ipynb") && e.Name()[0] != '.':
			paths = append(paths, path)
		}
		return nil
	})
	return paths, err
}

func isIgnoredDir(dir string) bool {
	name := filepath.Base(dir)
	if name[0] == '.' || name[0] == '_' || slices.Contains([]string{"testdata", "vendor"}, name) {
		return true
	}
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil
}
