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

	"logbook/tutorials/internal/course"
	"logbook/tutorials/internal/ipynb"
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
	for old := range course.Renamed {
		if _, err := os.Lstat(filepath.Join(root, mine, old+".ipynb")); err == nil && old[:2] == lesson {
			return old + ".ipynb", true
		}
	}
	return "", false
}

// relativeLink matches a link from a notebook in mine to another lesson, or to a source file.
var relativeLink = regexp.MustCompile(`\]\((\d\d-[a-z-]+\.ipynb|\.\./(engine|tutorials)/[\w./-]+)`)

// repairLinks updates the links in edited notebooks whose targets have moved. It keeps each original in mine/old.
func repairLinks(root string, now time.Time) error {
	entries, err := os.ReadDir(filepath.Join(root, mine))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !e.Type().IsRegular() || filepath.Ext(e.Name()) != ".ipynb" {
			continue
		}
		file := filepath.Join(root, mine, e.Name())
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		repaired := relativeLink.ReplaceAllFunc(data, func(link []byte) []byte { return []byte("](" + currentTarget(root, string(link[2:]))) })
		if bytes.Equal(data, repaired) || !ipynb.Edited(data) {
			continue
		}
		// Copy the original before replacing it, so that an interruption leaves the notebook in place.
		backup, err := backupPath(root, e.Name(), now)
		if err != nil {
			return err
		}
		if err := errors.Join(os.WriteFile(backup, data, 0o644), os.WriteFile(backup+".new", repaired, 0o644)); err != nil {
			return err
		}
		if err := os.Rename(backup+".new", file); err != nil {
			return err
		}
	}
	return nil
}

// currentTarget returns where a link from mine should point. A source file that was renamed is replaced by its directory.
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
		return course.Renamed[name] + ".ipynb"
	case !isLesson && exists(path.Dir(target)):
		return path.Dir(target)
	}
	return target
}
