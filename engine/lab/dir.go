// Package lab (teaching API) provides the notebooks with annotated hexdumps, pictures of logs, sample data, broker
// processes and scratch directories that persist between cells. It renders HTML and SVG in a notebook and equivalent
// text elsewhere, so that a lesson's output can be tested.
//
// It is for the lessons and for your own notebooks, and panics on errors that a cell cannot handle, such as a missing
// data file. For a cluster whose brokers and network fail on command, see
// [logbook/engine/lab/stage]. For tables and charts of your own values, see [logbook/engine/lab/measure].
// [Save] and [Load] pass a value from one cell to the next.
package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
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

// scratchPath joins a name to the root of the lessons' scratch directories. It panics if the result is the root itself
// or lies outside it, even through a symbolic link.
func scratchPath(name string) string {
	base := scratchRoot()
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

// scratchRoot returns the parent of the scratch directories. It is in the checkout if there is a
// writable one, and otherwise in the user's cache directory.
func scratchRoot() string {
	if dir := os.Getenv(scratchEnv); dir != "" {
		return dir
	}
	if dir, ok := buildDir("lab"); ok {
		return dir
	}

	cache, err := os.UserCacheDir()
	dir := filepath.Join(cache, "logbook", "lab")
	if err == nil {
		err = makeWritableDir(dir)
	}
	if err != nil {
		panic(fmt.Sprintf("lab: no place for scratch directories: %v; set %s to one", err, scratchEnv))
	}
	return dir
}

func must(err error) {
	if err != nil {
		panic(fmt.Sprintf("lab: %v", err))
	}
}
