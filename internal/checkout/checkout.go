// Package checkout lists the project's files for tests. A checkout also holds what its user put
// there, which must not affect a test, and the copy that logbook-lessons makes has no git to ask.
package checkout

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// sources are the top-level files and directories that builds and tests read.
var sources = []string{
	".ci", ".env.example", ".github", ".gitignore", ".golangci.yml",
	"CHANGELOG.md", "LICENSE", "Makefile", "README.md", "go.mod", "go.sum", "pyproject.toml",
	"docs", "engine", "internal", "notebooks", "testdata", "tools", "tutorials",
}

// Files returns the regular files in the project's directories, as slash-separated paths relative
// to root. It skips the directories that editors, package managers and brokers create.
func Files(root string) ([]string, error) {
	var files []string
	fsys := os.DirFS(root)

	for _, source := range sources {
		err := fs.WalkDir(fsys, source, func(name string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.IsDir() && name != source && isForeign(fsys, name):
				return fs.SkipDir
			case d.Type().IsRegular():
				files = append(files, name)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

func isForeign(fsys fs.FS, dir string) bool {
	name := path.Base(dir)
	if path.Dir(dir) == "notebooks" { // the working directory of cells
		return name != "kernel" && name != "images"
	}
	if _, err := fs.Stat(fsys, path.Join(dir, "pyvenv.cfg")); err == nil {
		return true
	}

	generated := []string{"__pycache__", "logbook-data", "node_modules"}
	return strings.HasPrefix(name, ".") || slices.Contains(generated, name)
}
