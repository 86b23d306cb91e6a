package track

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"logbook/internal/notebook/ipynb"
	"logbook/tutorials/internal/course"
	"logbook/tutorials/track/internal/merged"
)

// renameCopies gives the reader's copies of renamed lessons their current names. If a lesson exists under both names,
// the copy without edits moves to mine/old. If both have edits, both stay.
func renameCopies(root string, now time.Time) error {
	for old, current := range course.Renamed {
		old, current = old+".ipynb", current+".ipynb"
		from, to := filepath.Join(root, mine, old), filepath.Join(root, mine, current)
		oldData, err := os.ReadFile(from)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		currentData, err := os.ReadFile(to)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			err = os.Rename(from, to)
		case err != nil:
		case !ipynb.Edited(oldData):
			err = backUp(root, old, now)
		case !ipynb.Edited(currentData):
			if err = backUp(root, current, now); err == nil {
				err = os.Rename(from, to)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// formerCopy returns the name in mine that a lesson's copy had before it was renamed, if it still exists.
func formerCopy(root, lesson string) (name string, ok bool) {
	for old, current := range course.Renamed {
		if _, err := os.Lstat(filepath.Join(root, mine, old+".ipynb")); err == nil && (lesson == old[:2] || lesson == current) {
			return old + ".ipynb", true
		}
	}
	return "", false
}

// relativeLink matches a link from a notebook in mine to another lesson, a page of the manual or a source file.
var relativeLink = regexp.MustCompile(`\]\((\d\d-[a-z-]+\.ipynb|\.\./(docs|engine|tutorials)/[\w./-]+)`)

// repairLinks updates the links whose targets have moved, in the notebooks that Start does not replace. It keeps each original in mine/old.
func repairLinks(root string, now time.Time) error {
	entries, err := os.ReadDir(filepath.Join(root, mine))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if isHidden(e) || !e.Type().IsRegular() || filepath.Ext(e.Name()) != ".ipynb" {
			continue
		}
		file := filepath.Join(root, mine, e.Name())
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		repaired := relativeLink.ReplaceAllFunc(data, func(link []byte) []byte { return []byte("](" + currentTarget(root, string(link[2:]))) })
		if bytes.Equal(data, repaired) {
			continue
		}
		if !ipynb.Edited(data) && !course.Obsolete(strings.TrimSuffix(e.Name(), ".ipynb")) {
			continue // Start replaces such a copy as a whole
		}
		if err := rewrite(root, e.Name(), data, repaired, now); err != nil {
			return err
		}
	}
	return nil
}

// rewrite replaces the contents of a file in mine. It first copies the original to mine/old, so that
// an interruption leaves the file in place.
func rewrite(root, name string, original, updated []byte, now time.Time) error {
	backup, err := backupPath(root, name, now)
	if err != nil {
		return err
	}
	if err := replaceFile(backup, original); err != nil {
		return err
	}
	return replaceFile(filepath.Join(root, mine, name), updated)
}

// movedPages maps the pages that lessons linked to until release 1.3 to those that have their contents.
var movedPages = map[string]string{"../docs/lessons.md": "../tutorials/README.md", "../docs/phases.md": "../tutorials/README.md"}

// currentTarget returns where a link from mine should point.
func currentTarget(root, target string) string {
	exists := func(name string) bool {
		_, err := os.Stat(filepath.Join(root, mine, filepath.FromSlash(name)))
		return err == nil
	}
	name, isLesson := strings.CutSuffix(target, ".ipynb")
	switch {
	case exists(target):
	case isLesson && name == course.Removed:
		return "contents.ipynb"
	case isLesson && course.Renamed[name] != "":
		return currentTarget(root, course.Renamed[name]+".ipynb")
	case isLesson && merged.Into(name) != "":
		return merged.Into(name) + ".ipynb"
	case movedPages[target] != "":
		return movedPages[target]
	case !isLesson:
		return currentSource(root, target)
	}
	return target
}

// currentSource returns where a missing source file or package is now. It looks for the package in
// the groups of engine/internal, and otherwise returns the nearest directory that still exists.
func currentSource(root, target string) string {
	checkout := os.DirFS(root)
	for name := strings.TrimPrefix(target, "../"); name != "."; name = path.Dir(name) {
		if _, err := fs.Stat(checkout, name); err == nil {
			return "../" + name
		}

		rest, inEngine := strings.CutPrefix(name, "engine/")
		moved, _ := fs.Glob(checkout, "engine/internal/*/"+strings.TrimPrefix(rest, "internal/"))
		if inEngine && len(moved) == 1 {
			return "../" + moved[0]
		}
	}
	return target
}
