package grading

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// An entry is where a student's notebook should be.
type entry struct {
	student  string
	given    string // as on the command line
	absolute string // of the notebook, which may be missing
	folder   string // the absolute path of the student's own directory, or ""
	note     string
}

// findSubmissions returns an entry for each path, which is a notebook or a student's directory. A
// single directory without the notebook stands for its entries.
func findSubmissions(teacher string, paths []string) ([]entry, error) {
	name := filepath.Base(teacher)
	if len(paths) == 1 && isDirectory(paths[0]) && !exists(filepath.Join(paths[0], name)) {
		class := paths[0]
		paths = list(class, func(string) bool { return true })
		if paths == nil {
			return nil, fmt.Errorf("%s is empty; name the submissions", class)
		}
	}

	var entries []entry
	for _, path := range paths {
		e := entry{given: path}
		if isDirectory(path) || (!isNotebook(path) && !exists(path)) {
			e.given, e.note = notebookIn(path, name)
		}
		var err error
		if e.absolute, err = filepath.Abs(e.given); err != nil {
			return nil, err
		}

		e.student = strings.TrimSuffix(filepath.Base(e.given), filepath.Ext(e.given))
		if e.given != path || filepath.Base(path) == name {
			e.folder = filepath.Dir(e.absolute)
			e.student = filepath.Base(e.folder)
		}
		if !slices.ContainsFunc(entries, func(other entry) bool { return other.absolute == e.absolute }) {
			entries = append(entries, e)
		}
	}
	distinguish(entries)
	return entries, nil
}

// notebookIn returns the notebook in a student's directory: the teacher's name, or the only one.
func notebookIn(dir, name string) (path, note string) {
	path = filepath.Join(dir, name)
	if others := list(dir, isNotebook); !exists(path) && len(others) == 1 {
		return others[0], fmt.Sprintf("graded %s, since there is no %s", filepath.Base(others[0]), name)
	}
	return path, ""
}

// distinguish names the students by what differs in their paths, if two have the same name.
func distinguish(entries []entry) {
	names := map[string]bool{}
	var paths [][]string
	for _, e := range entries {
		names[e.student] = true
		paths = append(paths, strings.Split(e.absolute, string(filepath.Separator)))
	}
	if len(names) == len(entries) {
		return
	}

	for range 2 { // the common start, and then the common end
		for !slices.ContainsFunc(paths, func(p []string) bool { return len(p) == 1 || p[0] != paths[0][0] }) {
			for i := range paths {
				paths[i] = paths[i][1:]
			}
		}
		for _, p := range paths {
			slices.Reverse(p)
		}
	}
	for i, p := range paths {
		entries[i].student = strings.Join(p, "/")
	}
}

// omittedPaths returns the files and directories of the submissions, which the cells' copy of the
// teacher's module leaves out.
func omittedPaths(teacher string, entries []entry) (paths []string) {
	teacher, _ = filepath.Abs(teacher)
	teacher, _ = filepath.EvalSymlinks(teacher) // it has been read
	for _, e := range entries {
		for _, path := range []string{cmp.Or(e.folder, e.absolute), e.absolute} {
			path, err := filepath.EvalSymlinks(path)
			if below, _ := filepath.Rel(path, teacher); err == nil && !filepath.IsLocal(below) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// list returns the paths in a directory that keep accepts, other than hidden ones and the
// directory that a Mac adds to an archive.
func list(dir string, keep func(path string) bool) (paths []string) {
	entries, _ := os.ReadDir(dir) // reading the notebook reports a directory that is unreadable
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if !strings.HasPrefix(e.Name(), ".") && e.Name() != "__MACOSX" && keep(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

func isNotebook(path string) bool { return strings.EqualFold(filepath.Ext(path), ".ipynb") }

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
