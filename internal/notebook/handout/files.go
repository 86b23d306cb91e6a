package handout

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// findNotebooks returns the paths of the notebooks below root, relative to it. It skips the
// directory except, links to directories, and hidden entries such as Jupyter's checkpoints.
func findNotebooks(root, except string) (names []string, err error) {
	err = walk(root, ".", func(name string, e fs.DirEntry) (enter bool) {
		if strings.HasPrefix(e.Name(), ".") {
			return false
		}
		if !e.IsDir() && isNotebook(name) {
			names = append(names, name)
		}
		return e.IsDir() && !sameFile(filepath.Join(root, name), except)
	})
	return names, err
}

// otherEntries returns what root holds besides the named files and the directory except. A
// directory without any of the files is one entry.
func otherEntries(root string, names []string, except string) (paths []string, err error) {
	if _, err := os.Stat(root); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	err = walk(root, ".", func(name string, e fs.DirEntry) (enter bool) {
		isBelow := func(n string) bool { return strings.HasPrefix(n, name+string(filepath.Separator)) }
		if slices.Contains(names, name) || slices.ContainsFunc(names, isBelow) {
			return true
		}
		if path := filepath.Join(root, name); !sameFile(path, except) {
			paths = append(paths, path)
		}
		return false
	})
	return paths, err
}

// walk visits the entries below a directory of root, by their paths relative to root.
func walk(root, dir string, visit func(name string, e fs.DirEntry) (enter bool)) error {
	entries, err := os.ReadDir(filepath.Join(root, dir))
	for _, e := range entries {
		if name := filepath.Join(dir, e.Name()); err == nil && visit(name, e) && e.IsDir() {
			err = walk(root, name, visit)
		}
	}
	return err
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// writeCopies writes every changed copy to a temporary file before it renames any, so that a full
// disk or a read-only directory leaves everything as it was.
func writeCopies(copies []Copy) (err error) {
	var created []string // files and directories, parents first
	defer func() {
		if err != nil {
			for _, path := range slices.Backward(created) {
				os.Remove(path)
			}
		}
	}()

	temporary := map[string]string{}
	for _, c := range copies {
		if !c.Changed {
			continue
		}
		dir := filepath.Dir(c.Path)
		temporary[c.Path] = filepath.Join(dir, ".new-"+rand.Text())
		created = append(created, missingDirectories(dir)...)
		created = append(created, temporary[c.Path])

		if err := os.MkdirAll(dir, 0o777); err != nil {
			return err
		}
		if err := os.WriteFile(temporary[c.Path], c.data, 0o666); err != nil {
			return err
		}
	}

	for path, from := range temporary {
		if err := os.Rename(from, path); err != nil {
			return err
		}
	}
	return nil
}

// missingDirectories returns the directories that os.MkdirAll would create, parents first.
func missingDirectories(dir string) []string {
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
		return nil
	}
	return append(missingDirectories(filepath.Dir(dir)), dir)
}
