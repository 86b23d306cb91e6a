package track

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"logbook/tutorials/internal/course"
	"logbook/tutorials/track/internal/merged"
)

// mergedCopies returns the names of the notebooks in mine whose lessons are now part of others.
func mergedCopies(root string) (names []string) {
	entries, _ := os.ReadDir(filepath.Join(root, mine))
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), ".ipynb"); ok && course.Obsolete(name) && merged.Into(name) != "" {
			names = append(names, name)
		}
	}
	return names
}

// backUpMerged moves the copies of a merged lesson to mine/old. The lesson that absorbed it has other work in it, and stays.
func backUpMerged(root, lesson string, now time.Time) error {
	for _, name := range mergedCopies(root) {
		if !strings.HasPrefix(name, lesson) {
			continue
		}
		if err := backUp(root, name+".ipynb", now); err != nil {
			return err
		}
	}
	return nil
}

// mergedLessons lists the merged lessons of which the reader has a copy.
func mergedLessons(root string) (out []Lesson, err error) {
	for _, name := range mergedCopies(root) {
		l := Lesson{Number: name[:2], Title: "(now part of lesson " + merged.Into(name)[:2] + ")", Path: mine + "/" + name + ".ipynb", HasExercise: true}
		if l.Exercise, err = readVerdict(filepath.Join(root, filepath.FromSlash(l.Path))); err != nil {
			return nil, err
		}
		out = append(out, l)
	}
	return out, nil
}
