package runner

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Beyond these limits, only what the cells may write is copied.
const (
	notebookMaxFiles     = 1000
	notebookMaxBytes     = 64 << 20
	notebookMaxFileBytes = 16 << 20
)

// notebookFiles is the view of the file system in which the cells run. The file /a/b appears as
// root/a/b, so every relative path works. It is a copy if it is small and near the notebook, or if
// the cells may write it. Everything else is a link, since there is no portable copy-on-write.
//
// The paths in its fields are those of the originals, without symbolic links.
type notebookFiles struct {
	root     string
	dir      string // of the notebook
	mayWrite []string

	dirs   map[string]bool // the directories that are not links
	copied map[string]fs.FileInfo
	linked map[string]fs.FileInfo // the large files
}

func newNotebookFiles(root, dir string, mayRead, mayWrite []string) (*notebookFiles, error) {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil, err
	}
	f := &notebookFiles{
		root:     root,
		dir:      dir,
		mayWrite: mayWrite,
		dirs:     map[string]bool{},
		copied:   map[string]fs.FileInfo{},
		linked:   map[string]fs.FileInfo{},
	}
	f.addDir(dir)

	// A new file must not be created through a link to its directory.
	for _, pattern := range mayWrite {
		for ; pattern != filepath.Dir(pattern); pattern = filepath.Dir(pattern) {
			for _, parent := range notebookGlob(dir, filepath.Dir(pattern)+"/") {
				f.addDir(parent)
			}
		}
	}

	const unlimited = 1 << 62
	f.add(f.named(mayWrite), &notebookBudget{unlimited, unlimited, unlimited})
	// Inputs get real directories, because filepath.WalkDir follows no links.
	f.add(f.named(mayRead), &notebookBudget{files: unlimited})

	budget := &notebookBudget{notebookMaxFiles, notebookMaxBytes, notebookMaxFileBytes}
	for ; ; dir = filepath.Dir(dir) {
		f.add([]string{dir}, budget)
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil || dir == filepath.Dir(dir) {
			return f, f.create()
		}
	}
}

// notebookGlob returns the matches of a pattern that is relative to dir, without symbolic links. A
// pattern that ends in a slash matches only directories.
func notebookGlob(dir, pattern string) (names []string) {
	literal := strings.NewReplacer(`\`, `\\`, "[", `\[`, "?", `\?`)
	dir = strings.ReplaceAll(literal.Replace(dir), "*", `\*`)
	matches, _ := filepath.Glob(filepath.Join(dir, literal.Replace(pattern)))
	for _, name := range matches {
		if strings.HasSuffix(pattern, "/") {
			name += "/."
		}
		if name, err := filepath.EvalSymlinks(name); err == nil {
			names = append(names, name)
		}
	}
	return names
}

// named returns what the patterns match, except for the directories that contain the notebook.
func (f *notebookFiles) named(patterns []string) (names []string) {
	for _, pattern := range patterns {
		names = append(names, notebookGlob(f.dir, pattern)...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return notebookContains(name, f.dir) })
}

func notebookContains(dir, name string) bool {
	below, err := filepath.Rel(dir, name)
	return err == nil && filepath.IsLocal(below)
}

func (f *notebookFiles) addDir(dir string) {
	for ; !f.dirs[dir]; dir = filepath.Dir(dir) {
		f.dirs[dir] = true
	}
}

// A notebookBudget is how much may still be copied.
type notebookBudget struct{ files, bytes, fileBytes int64 }

// add plans the copies of some files and directories, breadth first. What it cannot read stays a
// link, so that a cell gets the same error.
func (f *notebookFiles) add(queue []string, budget *notebookBudget) {
	seen := map[string]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		name := queue[0]
		info, err := os.Lstat(name)
		if err != nil || seen[name] || f.copied[name] != nil || info.Name() == ".git" {
			continue
		}
		seen[name] = true

		switch {
		case info.Mode()&fs.ModeSymlink != 0:
			if target, err := filepath.EvalSymlinks(name); err == nil && !notebookContains(target, f.dir) {
				queue = append(queue, target)
			}
		case info.IsDir():
			entries, err := os.ReadDir(name)
			if err != nil || (!f.dirs[name] && int64(len(entries)) > budget.files) {
				continue
			}
			f.addDir(name)
			budget.files--
			for _, e := range entries {
				if child := filepath.Join(name, e.Name()); !notebookContains(child, f.dir) {
					queue = append(queue, child)
				}
			}
		case info.Mode().IsRegular():
			f.addDir(filepath.Dir(name))
			if budget.files <= 0 || info.Size() >= min(budget.bytes, budget.fileBytes) {
				f.linked[name] = info
				continue
			}
			budget.files--
			budget.bytes -= info.Size()
			f.copied[name] = info
			delete(f.linked, name)
		}
	}
}

// create carries out the plan.
func (f *notebookFiles) create() error {
	for dir := range f.dirs {
		if err := os.MkdirAll(f.root+dir, 0o755); err != nil {
			return err
		}
	}
	for dir := range f.dirs {
		entries, _ := os.ReadDir(dir) // one above the module may be unreadable
		for _, e := range entries {
			// Another test may have removed the file. If case is ignored, it may be in f.dirs
			// under another spelling.
			err := f.createEntry(filepath.Join(dir, e.Name()))
			if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) {
				return fmt.Errorf("copying the files around the notebook: %w", err)
			}
		}
	}
	return nil
}

func (f *notebookFiles) createEntry(name string) error {
	switch {
	case f.dirs[name]:
		return nil
	case f.copied[name] != nil:
		if err := notebookCopy(f.root+name, name); !errors.Is(err, fs.ErrPermission) {
			return err
		}
	case f.linked[name] != nil:
		// A hard link looks like the file, but works only within a file system.
		if err := os.Link(name, f.root+name); err == nil {
			return nil
		}
	}

	target, err := os.Readlink(name)
	if err != nil {
		target = name
	} else if resolved, err := filepath.EvalSymlinks(name); err == nil {
		target = f.root + resolved
	}
	return os.Symlink(target, f.root+name)
}

// notebookCopy copies a file with its permissions and modification time. It replaces none.
func notebookCopy(to, from string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}

	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, info.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close(), os.Chtimes(to, time.Time{}, info.ModTime()))
}

// notebookChanged returns the files that are no longer as recorded, when looked up under root.
func notebookChanged(root string, files map[string]fs.FileInfo) (names []string) {
	for name, before := range files {
		now, err := os.Stat(root + name)
		if err != nil || now.Size() != before.Size() || !now.ModTime().Equal(before.ModTime()) {
			names = append(names, name)
		}
	}
	return names
}

// checkLinks returns an error if the original of a large file has changed since the last call.
func (f *notebookFiles) checkLinks() error {
	changed := notebookChanged("", f.linked)
	if changed == nil {
		return nil
	}
	for _, name := range changed {
		delete(f.linked, name)
	}
	return fmt.Errorf("the original of %s changed during the test, which had linked to it to save time; "+
		"add this line to a cell: // test: copy %s", f.list(changed), f.list(changed[:1]))
}

// advice names the files through which one run in the kernel can affect the next, or returns "".
func (f *notebookFiles) advice() string {
	const remedy = `Write to lab.Fresh("name"), which is a new directory each time, ` +
		"or delete these files before each run.\n"

	existing := notebookChanged(f.root, f.copied)
	for _, name := range f.named(f.mayWrite) {
		if notebookGlob(name, "*.go") == nil { // a package may have the name of a topic
			existing = append(existing, name)
		}
	}
	if existing != nil {
		return "An earlier run in the kernel may have left these files, which the test started with: " +
			f.list(existing) + "\n" + remedy
	}

	var created []string
	for _, pattern := range f.mayWrite {
		if notebookGlob(f.dir, pattern) == nil && notebookGlob(f.root+f.dir, pattern) != nil {
			created = append(created, filepath.Join(f.dir, pattern))
		}
	}
	if created != nil {
		return "The saved output may depend on what an earlier run in the kernel left in: " +
			f.list(created) + "\n" + remedy
	}
	return ""
}

// list formats some files for a message. A directory stands for the files in it.
func (f *notebookFiles) list(names []string) string {
	const limit = 10
	var short []string
	for _, name := range slices.Sorted(slices.Values(names)) {
		name, _ = filepath.Rel(f.dir, name) // both are absolute
		if slices.ContainsFunc(short, func(dir string) bool { return notebookContains(dir, name) }) {
			continue
		}
		if len(short) == limit {
			return strings.Join(short, ", ") + " and more"
		}
		short = append(short, name)
	}
	return strings.Join(short, ", ")
}
