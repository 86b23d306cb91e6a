// Package lab (teaching API) provides the notebooks with annotated hexdumps, pictures of logs, sample data, broker
// processes and scratch directories that persist between cells. It renders HTML and SVG in a notebook and equivalent
// text elsewhere, so that a lesson's output can be tested.
//
// It is for the lessons and for your own notebooks, and panics on errors that a cell cannot handle, such as a missing
// data file. For a cluster whose brokers and network fail on command, see [logbook/engine/lab/stage].
package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
)

// scratchEnv is the environment variable that overrides the root of the scratch directories. Tests set it.
const scratchEnv = "LOGBOOK_LAB"

// Fresh empties a tutorial lesson's scratch directory and returns its path. It panics if the lesson name escapes the
// root of the scratch directories, as "../x" does.
func Fresh(lesson string) string {
	dir := scratchPath(lesson)
	// Suppress the warning about files left by an earlier run, because the directory is now empty.
	usedDirs.Store(lesson, true)
	must(os.RemoveAll(dir))
	must(os.RemoveAll(runHistoryFile(lesson)))
	must(os.MkdirAll(dir, 0o755))
	return dir
}

// Dir returns a tutorial lesson's scratch directory without emptying it. If a Jupyter notebook cell is run again, Dir
// warns that the files of the earlier run are still there.
func Dir(lesson string) string {
	if Watched() {
		warnIfRerun(lesson)
	}
	dir := scratchPath(lesson)
	must(os.MkdirAll(dir, 0o755))
	return dir
}

// File returns the path of a scratch file that persists between notebook cells. It creates the parent directory but
// not the file.
func File(name string) string {
	file := scratchPath(filepath.Join("files", name))
	must(os.MkdirAll(filepath.Dir(file), 0o755))
	return file
}

// Source returns the absolute path of a file, given its path relative to the project root.
func Source(name string) string { return filepath.Join(projectRoot(), filepath.FromSlash(name)) }

// scratchPath joins a name to the root of the lessons' scratch directories. It panics if the result is the root itself
// or lies outside it, even through a symbolic link.
func scratchPath(name string) string {
	base := os.Getenv(scratchEnv)
	if base == "" {
		base = filepath.Join(projectRoot(), ".build", "lab")
	}
	must(os.MkdirAll(base, 0o755))
	root := Must(os.OpenRoot(base))
	defer root.Close()
	clean := filepath.Clean(name)
	_, err := root.Stat(clean)
	if clean == "." || !filepath.IsLocal(clean) || err != nil && !errors.Is(err, os.ErrNotExist) {
		panic(fmt.Sprintf(`lab: %q is not a name inside the scratch directory %s; use a name such as "my-experiment"`, name, base))
	}
	return filepath.Join(base, clean)
}

// projectRoot returns the root directory of the logbook module. It searches upward from the current notebook or
// working directory. If that fails, it searches upward from this source file.
func projectRoot() string {
	start := os.Getenv("GONB_DIR")
	if start == "" {
		start = Must(os.Getwd())
	}
	_, source, _, _ := runtime.Caller(0)
	for _, dir := range []string{start, filepath.Dir(source)} {
		for ; filepath.Dir(dir) != dir; dir = filepath.Dir(dir) {
			_, modErr := os.Stat(filepath.Join(dir, "go.mod"))
			_, labErr := os.Stat(filepath.Join(dir, "engine", "lab"))
			if modErr == nil && labErr == nil {
				return dir
			}
		}
	}
	panic(fmt.Sprintf("lab: %s is not inside the logbook project; start Jupyter with: make notebook", start))
}

func must(err error) {
	if err != nil {
		panic(fmt.Sprintf("lab: %v", err))
	}
}
