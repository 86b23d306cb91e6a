package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/tutorials/internal/course"
)

var lessonName = regexp.MustCompile(`^\d\d-[a-z0-9-]+$`)

// selectLessons returns the lessons that have one of the names or numbers, or all if there are none. With -from-notebook,
// a notebook that is named like a lesson is one, even if it has no source yet.
func (o *options) selectLessons(names []string) ([]string, error) {
	dirs, err := os.ReadDir(filepath.Join(o.root, "tutorials"))
	if err != nil {
		return nil, err
	}
	isLesson := func(name string) bool { return lessonName.MatchString(name) && !course.Obsolete(name) }
	var all []string
	for _, d := range dirs {
		if isLesson(d.Name()) {
			all = append(all, d.Name())
		}
	}
	if o.fromNotebook {
		files, err := os.ReadDir(filepath.Join(o.root, "notebooks"))
		if err != nil {
			return nil, err
		}
		for _, f := range files {
			name, isNotebook := strings.CutSuffix(f.Name(), ".ipynb")
			switch {
			case !isNotebook || name == contentsName || isStarter(name):
			case isLesson(name):
				all = union(all, []string{name})
			case len(names) == 0:
				fmt.Printf("%s is not a lesson, which needs a name like 32-my-title.ipynb; to test it as it is, run: tools/bin/logbook notebook test %[1]q\n",
					o.notebookFile(name))
			}
		}
	}
	if len(names) == 0 {
		return all, nil
	}
	var selected []string
	for _, name := range names {
		found := slices.DeleteFunc(slices.Clone(all), func(l string) bool { return l != name && l[:2] != name && l[:2] != "0"+name })
		if len(found) == 0 && name != contentsName && !isStarter(name) {
			return nil, fmt.Errorf("no lesson in tutorials/ has the name or number %q; for another notebook, run: tools/bin/logbook notebook test NAME.ipynb", name)
		}
		if len(found) == 0 && !o.handlesNotebook(name) {
			return nil, fmt.Errorf("%s is not a lesson, so these flags do not apply to it; "+
				"to execute it, run: go run ./tutorials/weave -check -run %[1]s", name)
		}
		selected = union(selected, found)
	}
	return selected, nil
}

// handlesNotebook reports whether the flags do anything with the contents notebook or a starter.
func (o *options) handlesNotebook(name string) bool {
	switch {
	case o.sizes || o.terms || o.fromNotebook:
		return false
	case isStarter(name):
		return o.run
	}
	return !o.test
}

// checkListed returns an error for each lesson that is in no part of the course.
func checkListed(lessons []string) error {
	var problems []error
	for _, name := range lessons {
		listed := false
		for _, p := range course.Parts() {
			listed = listed || p.Has(name)
		}
		if !listed {
			problems = append(problems, fmt.Errorf(
				"%s is in no phase; add {Name: %[1]q, Question: \"...\"} to one, or to Extras, in tutorials/internal/course/course.go, and run make weave again", name))
		}
	}
	return errors.Join(problems...)
}
