package track

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/ipynb"
	"logbook/tutorials/internal/course"
)

// Lesson describes a lesson and the state of its exercise.
type Lesson struct {
	Number, Title string
	Exercise      State
	Path          string // the notebook that Exercise was read from
	HasExercise   bool
	File          string // the Go file in which the exercise can be done instead, or ""
	IsEdited      bool   // the reader has changed File
	Page          string // its Markdown source, or ""
}

var heading = regexp.MustCompile(`(?m)^# \d\d (.+)$`)

// Lessons lists the lessons. The state of each exercise is the verdict saved in the reader's notebook,
// until GradeFiles is called.
func Lessons(root string) (out []Lesson, err error) {
	sources, err := fs.Glob(os.DirFS(root), "tutorials/[0-9][0-9]-*/README.md")
	if err != nil {
		return nil, err
	}
	if out, err = mergedLessons(root); err != nil {
		return nil, err
	}
	for _, source := range sources {
		data, err := os.ReadFile(filepath.Join(root, source))
		if err != nil {
			return nil, err
		}
		name := filepath.Base(filepath.Dir(source))
		if course.Obsolete(name) {
			continue
		}
		l := Lesson{Number: name[:2], Title: name[3:], Exercise: NotBegun, Path: filepath.ToSlash(filepath.Join(mine, name+".ipynb"))}
		l.Page = source
		l.HasExercise = strings.Contains(string(data), "lab.YourTurn(") || course.OnCall.Has(name)
		if _, err := os.Stat(filepath.Join(root, course.ExerciseTemplate(name, course.ExerciseFile))); err == nil {
			l.File = course.ExerciseDir(name) + "/" + course.ExerciseFile
			if answer, err := os.ReadFile(filepath.Join(root, l.File)); err == nil {
				_, l.IsEdited = sourceVersion(answer)
			}
		}
		if m := heading.FindSubmatch(data); m != nil {
			l.Title = string(m[1])
		}
		if !Started(root) {
			l.Path = "notebooks/" + name + ".ipynb"
		}
		if l.Exercise, err = readVerdict(filepath.Join(root, filepath.FromSlash(l.Path))); err != nil {
			return nil, err
		}
		if l.Exercise == Failing && course.OnCall.Has(name) && !isEdited(filepath.Join(root, filepath.FromSlash(l.Path))) {
			l.Exercise = NotBegun // an incident's service fails until the reader changes it
		}
		if former, ok := formerCopy(root, l.Number); ok && l.Exercise == NotBegun { // Start has not renamed it
			l.Path = mine + "/" + former
			if l.Exercise, err = readVerdict(filepath.Join(root, mine, former)); err != nil {
				return nil, err
			}
		}
		out = append(out, l)
	}
	out = append(out, Lesson{Number: bonusStep, Title: "(bonus build step of lesson 11)", Exercise: NotBegun})
	slices.SortFunc(out, func(a, b Lesson) int { return strings.Compare(a.Number, b.Number) })
	return out, nil
}

// Next returns the first lesson of the course whose exercise has not passed.
func Next(lessons []Lesson) (Lesson, bool) {
	for _, part := range course.Parts() {
		for _, listed := range part.Lessons {
			i := slices.IndexFunc(lessons, func(l Lesson) bool { return l.Number == listed.Name[:2] })
			if i >= 0 && lessons[i].HasExercise && lessons[i].Exercise != Passed {
				return lessons[i], true
			}
		}
	}
	return Lesson{}, false
}

func isEdited(notebook string) bool {
	data, err := os.ReadFile(notebook)
	return err == nil && ipynb.Edited(data)
}
