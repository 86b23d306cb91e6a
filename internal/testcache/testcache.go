// Package testcache keeps "go test" from reusing a result that a change has outdated.
//
// The go command runs a test again if the test binary has changed, or a file that the test process itself opened. It
// does not see what a subprocess reads, such as the sources that "go build" compiles or a Python script.
package testcache

import (
	"io/fs"
	"os"
	"path/filepath"
	"sync"
)

// sources are the files and directories of the checkout that subprocesses read. The root itself is left out, because
// its listing includes .git and .build, which change all the time.
var sources = []string{"go.mod", "go.sum", "Makefile", "pyproject.toml", "docs", "engine", "internal", "notebooks", "testdata", "tools", "tutorials"}

// startDir is read before any test can change the working directory.
var startDir, _ = os.Getwd()

// DependOnCheckout makes the cached result of the calling test depend on every source file of the checkout. Call it in
// each test that starts a process which reads them. It has no effect in TestMain, where the go command is not watching.
func DependOnCheckout() { once.Do(listSources) }

var once sync.Once

// listSources lists each source directory. The go command then records the size and modification time of every entry,
// or the error of a directory that cannot be listed.
func listSources() {
	root := startDir
	for !exists(filepath.Join(root, "go.mod")) {
		if root == filepath.Dir(root) {
			return // outside a module, the go command tracks no files
		}
		root = filepath.Dir(root)
	}
	for _, name := range sources {
		_ = filepath.WalkDir(filepath.Join(root, name), func(string, fs.DirEntry, error) error { return nil })
	}
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
