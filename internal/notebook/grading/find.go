package grading

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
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
	others   []string // the other notebooks in that directory that have code for the assignment
}

// findSubmissions returns an entry for each path, which is a notebook or a student's directory. A
// single directory that holds a class stands for its entries.
func (a *Assignment) findSubmissions(paths []string) ([]entry, error) {
	name := filepath.Base(a.path)
	if len(paths) == 1 && isDirectory(paths[0]) && a.holdsClass(paths[0]) {
		class := paths[0]
		paths = list(class)
		if paths == nil {
			return nil, fmt.Errorf("%s is empty; name the submissions", class)
		}
	}

	var entries []entry
	for _, path := range paths {
		e := entry{given: path}
		if isDirectory(path) || (!isNotebook(path) && !exists(path)) {
			e.given, e.note = a.notebookIn(path)
		}
		var err error
		if e.absolute, err = filepath.Abs(e.given); err != nil {
			return nil, err
		}

		e.student = strings.TrimSuffix(filepath.Base(e.given), filepath.Ext(e.given))
		isBeside := func(other string) bool { return other != path && parent(other) == parent(path) }
		switch {
		case e.given != path:
			e.folder, _ = filepath.Abs(path) // that has just worked
		case filepath.Base(path) == name && !slices.ContainsFunc(paths, isBeside):
			e.folder = filepath.Dir(e.absolute)
		}
		if e.folder != "" {
			e.student = filepath.Base(e.folder)
			e.others = a.submissionsIn(e.folder, e.absolute)
		}
		if len(paths) == 1 && e.given != path && len(e.others) > 0 {
			e.note = fmt.Sprintf("took %s for one student's folder, and did not grade %s; for a class, name %s",
				path, shortList(e.others), filepath.Join(path, "*"))
		}
		if !slices.ContainsFunc(entries, func(other entry) bool { return other.absolute == e.absolute }) {
			entries = append(entries, e)
		}
	}
	distinguish(entries)
	return entries, nil
}

// copyName matches the names that Jupyter and browsers give to new notebooks and to copies.
var copyName = regexp.MustCompile(`(?i)^(untitled\d*|.*-copy\d+|.* \(\d+\))\.ipynb$`)

// holdsClass reports whether a directory has the work of several students. The teacher's file name
// does not decide that, since one of them may have kept it. A clone of the handout has its go.mod.
func (a *Assignment) holdsClass(dir string) bool {
	own := filepath.Join(dir, filepath.Base(a.path))
	isAnothers := func(name string) bool { return !copyName.MatchString(name) }
	return !exists(own) ||
		(!exists(filepath.Join(dir, "go.mod")) && slices.ContainsFunc(a.submissionsIn(dir, own), isAnothers))
}

// notebookIn returns the notebook in a student's directory: the teacher's name, the only one of
// that name further down, or the only one at all.
func (a *Assignment) notebookIn(dir string) (path, note string) {
	name := filepath.Base(a.path)
	if path = filepath.Join(dir, name); exists(path) {
		return path, ""
	}

	all := notebooksIn(dir, maxDepth)
	namesakes := slices.DeleteFunc(slices.Clone(all), func(n string) bool { return filepath.Base(n) != name })
	nearest := slices.DeleteFunc(slices.Clone(all), func(n string) bool { return filepath.Base(n) != n })
	for _, found := range [][]string{namesakes, nearest, all} {
		if len(found) == 1 {
			return filepath.Join(dir, found[0]), fmt.Sprintf("graded %s, since there is no %s", found[0], name)
		}
	}

	if files := list(dir); files != nil {
		return path, "found only " + shortList(files)
	}
	return path, ""
}

// maxDepth limits the search for notebooks, since a submission may lie in the home directory.
const maxDepth = 2

// notebooksIn returns the notebooks in dir and down to some depth below it, relative to dir.
func notebooksIn(dir string, depth int) (names []string) {
	for _, path := range list(dir) {
		if isNotebook(path) {
			names = append(names, filepath.Base(path))
		} else if depth > 0 && isDirectory(path) {
			for _, name := range notebooksIn(path, depth-1) {
				names = append(names, filepath.Join(filepath.Base(path), name))
			}
		}
	}
	return names
}

// submissionsIn returns the notebooks in and below dir, other than graded, that declare one of the
// tasks. It leaves out those named like the teacher's other notebooks, which are other assignments.
func (a *Assignment) submissionsIn(dir, graded string) []string {
	return slices.DeleteFunc(notebooksIn(dir, maxDepth), func(name string) bool {
		base := filepath.Base(name)
		isOtherAssignment := base != filepath.Base(a.path) && exists(filepath.Join(filepath.Dir(a.path), base)) &&
			parent(a.path) != parent(filepath.Join(dir, name))
		if filepath.Join(dir, name) == graded || isOtherAssignment {
			return true
		}
		s, err := a.readSubmission(filepath.Join(dir, name))
		return err != nil || !slices.ContainsFunc(a.tasks, func(key string) bool { return s.own.last[key] != nil })
	})
}

func shortList(names []string) string { return truncate(strings.Join(names, ", ")) }

// parent returns the absolute path of the directory that has path.
func parent(path string) string {
	path, _ = filepath.Abs(path) // findSubmissions reports a working directory that is gone
	return filepath.Dir(path)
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

// list returns the paths in a directory, other than hidden ones and the directory that a Mac adds
// to an archive.
func list(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // reading the notebook reports a directory that is unreadable
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") && e.Name() != "__MACOSX" {
			paths = append(paths, filepath.Join(dir, e.Name()))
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
