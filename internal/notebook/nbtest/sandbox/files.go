// Package sandbox makes the copy of the user's files in which a notebook's test runs. It protects
// against accidents, not against hostile code. Generated tests include it, as package runner says.
package sandbox

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// Files is the view of the file system in which the cells run. The file /a/b appears as
// root/a/b, so every relative path works. What the plan does not copy is reached through a symbolic
// link, since there is no portable copy-on-write.
type Files struct {
	*plan
	Root    string                 // empty if the cells run in place
	initial map[string]fs.FileInfo // of each regular file's copy, by the name of the original
	linked  map[string]fs.FileInfo // the files that are too large to copy, or in a directory that is
}

// Prepare makes the files for a run of the notebook in dir. If it fails, it leaves no root.
func Prepare(root, dir string, paths Paths) (*Files, error) {
	return prepareWithin(root, dir, paths, defaultLimits)
}

func prepareWithin(
	root, dir string, paths Paths, limits copyLimits,
) (f *Files, err error) {
	// Where "test: copy" selects a part of a directory, a large rest is linked if it does not fit.
	for _, limit := range []int64{limits.partial, largeCopy} {
		limits.partial = limit
		p, planErr := newPlan(dir, paths, limits)
		if planErr != nil {
			return nil, planErr
		}
		if paths.InPlace {
			return &Files{plan: p}, nil
		}

		f, err = newFiles(root, p)
		if !p.hasParts || !isFull(err) {
			break
		}
	}
	return f, err
}

func newFiles(root string, p *plan) (*Files, error) {
	f := &Files{plan: p, Root: root, initial: map[string]fs.FileInfo{}}
	if err := f.create(); err != nil {
		if err := os.RemoveAll(root); err != nil {
			return nil, fmt.Errorf("removing an incomplete copy: %w", err)
		}
		return nil, fmt.Errorf("cannot copy %s, to %s: %w; set TMPDIR to another disk, or %s",
			p.describeCopy(), os.TempDir(), err, waysOut)
	}

	f.linked = map[string]fs.FileInfo{}
	for _, top := range p.Links() {
		top, _ = filepath.EvalSymlinks(top)
		_ = filepath.Walk(top, func(name string, info fs.FileInfo, _ error) error {
			if info != nil && !info.IsDir() {
				f.linked[name] = info
			}
			return nil
		})
	}
	return f, nil
}

func (f *Files) create() error {
	// Filling the disk, even briefly, would fail the writes of other programs.
	if f.isLarge && f.totalBytes() > freeSpace(filepath.Dir(f.Root)) {
		return syscall.ENOSPC
	}

	names := slices.Sorted(maps.Keys(f.copied))

	// Only the directories that lead to a copy get links. A file that has appeared in a copied
	// directory since the plan was made is left out.
	parents := map[string]bool{}
	for _, name := range append([]string{f.base}, names...) {
		for _, dir := range ancestors(name) {
			if !f.isCopied(dir) {
				parents[dir] = true
			}
		}
	}
	for dir := range parents {
		if err := os.MkdirAll(f.Root+dir, 0o755); err != nil {
			return err
		}
	}

	// If case is ignored, a file may be in the plan under two spellings.
	for _, name := range names {
		if err := f.copy(name); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}

	for dir := range parents {
		entries, _ := os.ReadDir(dir) // one above the module may be unreadable
		for _, e := range entries {
			name := filepath.Join(dir, e.Name())
			if f.isCopied(name) || slices.Contains(f.omitted, name) {
				continue
			}
			if err := f.link(name); err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
		}
	}
	return nil
}

// copy copies one file of the plan. If it is unreadable or gone, so is the copy, which fails only a
// cell that uses it.
func (f *Files) copy(name string) error {
	mode := f.copied[name]
	if !mode.IsDir() && !mode.IsRegular() {
		return f.link(name)
	}

	source, err := os.Open(name)
	if err == nil {
		defer source.Close()
	}
	isDenied := errors.Is(err, fs.ErrPermission)
	switch {
	case mode.IsDir() && isDenied:
		return os.Mkdir(f.Root+name, 0)
	case mode.IsDir():
		return os.Mkdir(f.Root+name, 0o755)
	case isDenied:
		return os.WriteFile(f.Root+name, nil, 0)
	case err != nil:
		return nil
	}

	if err := CopyFile(f.Root+name, source); err != nil {
		return err
	}
	if info, err := os.Stat(f.Root + name); err == nil {
		f.initial[name] = info
	}
	return nil
}

// link links to an original. If that is a symbolic link to a copied file, it links to the copy.
func (f *Files) link(name string) error {
	target, err := os.Readlink(name)
	if err != nil {
		return os.Symlink(name, f.Root+name)
	}

	if resolved, err := filepath.EvalSymlinks(name); err == nil {
		target = resolved
		if f.isCopied(resolved) || f.isAbove(resolved) {
			target = f.Root + resolved
		}
	}
	return os.Symlink(target, f.Root+name)
}

// CopyFile copies a regular file with its permissions and modification time. It replaces no
// file, and does not follow one that grows.
func CopyFile(to string, source *os.File) error {
	info, err := source.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return err
	}

	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, info.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(target, io.LimitReader(source, info.Size()))
	return errors.Join(err, target.Close(), os.Chtimes(to, time.Time{}, info.ModTime()))
}

// Advice names the files that may make a run differ from the kernel's, or returns "". The remedy
// must not say to delete them, since even a file that the cells changed may be the user's data.
func (f *Files) Advice(patterns []string, remedy string) (text string) {
	var changed, created []string
	for name, before := range f.initial {
		now, err := os.Stat(f.Root + name)
		if err != nil || now.Size() != before.Size() || !now.ModTime().Equal(before.ModTime()) {
			changed = append(changed, name)
		}
	}
	for _, pattern := range patterns {
		if Glob(f.Dir, pattern) == nil && Glob(f.Root+f.Dir, pattern) != nil {
			created = append(created, filepath.Join(f.Dir, pattern))
		}
	}

	if changed != nil {
		text = "Each run in the kernel changes these files, which the test started with: " +
			f.list(changed) + "\n" + remedy
	} else if created != nil {
		text = "The saved output may depend on what an earlier run in the kernel left in: " +
			f.list(created) + "\n" + remedy
	}
	return text + f.LinkAdvice()
}

// LinkAdvice names the files that are linked and not copied, or returns "".
func (f *Files) LinkAdvice() string {
	if links := f.describeLinks(); links != "" {
		return "Some files are " + links + "\n"
	}
	return ""
}
