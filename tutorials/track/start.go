package track

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"logbook/internal/notebook/ipynb"
	"logbook/tutorials/internal/course"
	"logbook/tutorials/track/internal/merged"
)

// Root returns the root of the checkout that contains dir, or an error if there is none.
func Root(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	for at := dir; ; at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, filepath.FromSlash(starters))); err == nil {
			return at, nil
		}
		if filepath.Dir(at) == at {
			return "", fmt.Errorf("%s is not in a checkout of the logbook project; clone it and run this command there", dir)
		}
	}
}

// Start copies what a reader begins with to the folder mine: starters of all parts, the files of the
// exercises, and the lessons' notebooks and Markdown without their outputs.
//
// It replaces an existing file only if that is an unedited copy of a lesson that has since changed.
// Copies of renamed lessons get their current names, and links to moved files and imports of a
// renamed module are updated. It returns the files it created or replaced.
func Start(root string) (created []string, err error) {
	now := time.Now()
	if err := renameCopies(root, now); err != nil {
		return nil, err
	}
	for _, f := range starterFiles(root) {
		to := filepath.Join(root, mine, f.to)
		if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) && !f.supersedes(to) {
			continue
		}
		if err := f.copyTo(to); err != nil {
			return created, err
		}
		created = append(created, filepath.ToSlash(filepath.Join(mine, f.to)))
	}
	if err := updateImports(root, now, ".go", ".go.txt", ".ipynb", ".md"); err != nil {
		return created, err
	}
	return created, repairLinks(root, now)
}

// Started reports whether the directory mine exists.
func Started(root string) bool {
	_, err := os.Stat(filepath.Join(root, mine))
	return err == nil
}

// Reset restores a lesson's notebook, exercise and part to their state before the lesson, and
// returns the restored files. A part that earlier steps also extended is restored to the snapshot of
// the latest one that passed. Replaced files are moved to mine/old.
//
// If lesson is not a number but a notebook's name, exercises/04 or lessons/04,
// only that is restored. A lesson that is now part of another has nothing to restore: its copy is
// only moved.
func Reset(root, lesson string, now time.Time) (restored []string, err error) {
	if !Started(root) {
		return nil, errors.New("the directory mine does not exist yet; run make start")
	}
	if merged.Into(lesson) != "" {
		return nil, backUpMerged(root, lesson, now)
	}
	if name, ok := formerCopy(root, lesson); ok { // or Start would put it in place of the restored notebook
		if err := backUp(root, name, now); err != nil {
			return nil, err
		}
	}
	step, isStep := StepOf(lesson)
	known := false
	for _, f := range starterFiles(root) {
		own := strings.HasPrefix(f.to, lesson+"-") || f.to == lesson+".ipynb"
		if dir := f.exercise(); dir != "" {
			own = dir == lesson || path.Base(dir) == lesson
		}
		if f.isText() {
			own = strings.TrimPrefix(lesson, "lessons/") == filepath.Base(f.to)[:2] || lesson == filepath.ToSlash(f.to)
		}
		part := isStep && filepath.Dir(f.to) == step.Part
		known = known || own
		if part && !strings.HasSuffix(f.to, "_test.go") {
			var before []string
			if f.from, before = beforeStep(root, step, f); f.from == "" {
				lessons := "lesson " + before[0]
				if len(before) > 1 {
					lessons = "lessons " + strings.Join(before, " and ")
				}
				advice := fmt.Sprintf("make reset N=%s restarts the whole part", before[0])
				if lesson != bonusStep {
					advice += ". To reset only the exercise, give N its notebook's name, or exercises/" + lesson
				}
				return restored, fmt.Errorf("cannot reset mine/%s: it includes your work on %s, and no passing version was saved; %s",
					filepath.ToSlash(f.to), lessons, advice)
			}
		}
		if !own && !part {
			continue
		}
		to := filepath.Join(root, mine, f.to)
		if f.same(to) {
			continue
		}
		if err := backUp(root, f.to, now); err != nil {
			return restored, err
		}
		if err := f.copyTo(to); err != nil {
			return restored, err
		}
		restored = append(restored, filepath.ToSlash(filepath.Join(mine, f.to)))
	}
	if !isStep && !known {
		return nil, fmt.Errorf("there is no lesson %q; choose one of %s", lesson, strings.Join(lessonNumbers(root), ", "))
	}
	if isStep {
		return restored, os.RemoveAll(snapshotDir(root, step)) // the step no longer counts as attempted
	}
	return restored, nil
}

// backUp moves a file of mine, if it exists, to mine/old.
func backUp(root, name string, now time.Time) error {
	file := filepath.Join(root, mine, name)
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	old, err := backupPath(root, name, now)
	if err != nil {
		return err
	}
	return os.Rename(file, old)
}

// backupPath returns an unused path in mine/old for a file of mine, and creates its directory.
func backupPath(root, name string, now time.Time) (string, error) {
	old := filepath.Join(root, mine, "old", now.Format("2006-01-02-150405"), name)
	if strings.HasSuffix(old, ".go") {
		old += ".txt" // hide it from the go command
	}
	if _, err := os.Lstat(old); err == nil {
		return backupPath(root, name, now.Add(time.Second)) // keep the earlier backup
	}
	return old, os.MkdirAll(filepath.Dir(old), 0o755)
}

func lessonNumbers(root string) (out []string) {
	books, _ := fs.Glob(os.DirFS(root), "notebooks/[0-9][0-9]-*.ipynb")
	for _, book := range books {
		out = append(out, filepath.Base(book)[:2])
	}
	out = append(out, bonusStep)
	slices.Sort(out)
	return slices.Compact(out)
}

// A starterFile is a file that Start copies to mine.
type starterFile struct {
	from string
	to   string // relative to mine
	edit *strings.Replacer
}

// starterFiles lists the stubs, notebooks and exercises, with the edits that fix their import paths and image links for mine.
func starterFiles(root string) (out []starterFile) {
	parts, _ := fs.Glob(os.DirFS(filepath.Join(root, starters)), "[^.]*/[^.]*.go")
	for _, name := range parts {
		from := filepath.Join(root, starters, name)
		out = append(out, starterFile{from, filepath.FromSlash(name), strings.NewReplacer("/"+starters+"/", "/"+mine+"/")})
	}
	books, _ := fs.Glob(os.DirFS(root), "notebooks/*.ipynb")
	for _, book := range books {
		from := filepath.Join(root, book)
		if !isCourseNotebook(strings.TrimSuffix(filepath.Base(from), ".ipynb")) {
			continue
		}
		out = append(out, starterFile{from, filepath.Base(from), strings.NewReplacer("](images/", "](../notebooks/images/")})
	}
	return slices.Concat(out, exerciseFiles(root), textFiles(root))
}

// isCourseNotebook tells the project's notebooks from those that a reader saved next to them.
func isCourseNotebook(name string) bool {
	for _, part := range course.Parts() {
		if part.Has(name) {
			return true
		}
	}
	return name == "contents" || slices.Contains(course.Starters, name)
}

// keepsOutputs is true for the contents notebook, whose output is the playground. Jupyter runs that
// only if it is the output that make notebook has signed.
func (f starterFile) keepsOutputs() bool { return f.to == "contents.ipynb" }

func (f starterFile) content() ([]byte, error) {
	data, err := os.ReadFile(f.from)
	if f.exercise() != "" {
		return withVersion(data, false), err
	}
	if f.isText() {
		return withVersion(readersText(filepath.Base(f.to)[:2], data), true), err
	}

	generated := !ipynb.Edited(data)
	data = []byte(f.edit.Replace(string(data)))
	if err != nil || filepath.Ext(f.to) != ".ipynb" || f.keepsOutputs() {
		return data, err
	}
	if data, err = ipynb.ClearOutputs(data, generated); err != nil {
		return nil, fmt.Errorf("%s is not a valid notebook: %w; restore it from git", f.from, err)
	}
	return data, nil
}

// supersedes reports whether path is an unedited copy of another version of f, which is a notebook,
// a lesson's text or a file of an exercise.
func (f starterFile) supersedes(path string) bool {
	old, err := os.ReadFile(path)
	if f.exercise() != "" || f.isText() {
		_, isEdited := sourceVersion(old)
		return !isEdited && !f.same(path)
	}
	if err != nil || ipynb.Edited(old) {
		return false
	}
	current, err := f.content()
	if err != nil {
		return false
	}
	return !ipynb.SameCells(old, current) || f.keepsOutputs() && !ipynb.SameOutputs(old, current)
}

func (f starterFile) copyTo(to string) error {
	data, err := f.content()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return replaceFile(to, data)
}

func (f starterFile) same(as string) bool {
	want, err := f.content()
	got, gerr := os.ReadFile(as)
	return err == nil && gerr == nil && string(want) == string(got)
}
