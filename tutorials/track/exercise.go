package track

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/interrupt"
	"logbook/internal/notebook/ipynb"
	"logbook/tutorials/internal/course"
)

// exerciseFiles lists the files of the exercises that can be done without a notebook.
func exerciseFiles(root string) (out []starterFile) {
	for _, part := range course.Parts() {
		for _, l := range part.Lessons {
			for _, name := range []string{course.ExerciseFile, course.ExerciseTest} {
				from := filepath.Join(root, course.ExerciseTemplate(l.Name, name))
				to := strings.TrimPrefix(course.ExerciseDir(l.Name), mine+"/") + "/" + name
				if _, err := os.Stat(from); err == nil {
					out = append(out, starterFile{from, filepath.FromSlash(to), strings.NewReplacer()})
				}
			}
		}
	}
	return out
}

// exercise returns the directory of an exercise's file, such as "exercises/04", or "" for another.
func (f starterFile) exercise() string {
	if dir := filepath.ToSlash(filepath.Dir(f.to)); path.Dir(dir) == "exercises" {
		return dir
	}
	return ""
}

// versionLine has the digest that the copy of an exercise's file had before any edits.
var versionLine = regexp.MustCompile(`^// Version (\w+)\. .*\n\n`)

func withVersion(source []byte) []byte {
	const line = "// Version %s. make start updates this file only if you have not edited it.\n\n%s"
	return fmt.Appendf(nil, line, ipynb.Digest([]string{string(source)}), source)
}

// sourceVersion returns the version that a file was copied from, or "" if it no longer says.
func sourceVersion(data []byte) (version string, isEdited bool) {
	match := versionLine.FindSubmatch(data)
	if match == nil {
		return "", true
	}
	return string(match[1]), !bytes.Equal(data, withVersion(data[len(match[0]):]))
}

// GradeFiles runs the tests of the exercises whose files the reader has edited. A lesson's Exercise
// becomes the better of that verdict and its notebook's.
func GradeFiles(ctx context.Context, root string, lessons []Lesson) error {
	var dirs []string
	for _, l := range lessons {
		data, err := os.ReadFile(filepath.Join(root, l.File))
		if _, isEdited := sourceVersion(data); err == nil && isEdited && l.Exercise != Passed {
			dirs = append(dirs, "./"+path.Dir(l.File))
		}
	}
	if dirs == nil {
		return nil
	}

	// Vet could fail a correct answer over a debugging Printf.
	args := []string{"test", "-json", "-short", "-vet=off", "-run", "^TestExercise$"}
	cmd := exec.CommandContext(ctx, "go", append(args, dirs...)...)
	cmd.Dir = root
	var out, problems bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problems
	err := interrupt.RunGroup(cmd)
	if _, failed := errors.AsType[*exec.ExitError](err); ctx.Err() != nil || (err != nil && (!failed || out.Len() == 0)) {
		return fmt.Errorf("testing mine/exercises: %w\n%s", errors.Join(err, ctx.Err()), &problems)
	}

	states, err := readFileStates(&out)
	order := []State{NotBegun, Failing, Passed}
	for i, l := range lessons {
		if state := states[l.Number]; slices.Index(order, state) > slices.Index(order, l.Exercise) {
			lessons[i].Exercise = state
		}
	}
	return err
}

// readFileStates returns the states in the output of go test -json, by the number of the lesson.
func readFileStates(out *bytes.Buffer) (map[string]State, error) {
	states := map[string]State{}
	for d := json.NewDecoder(out); d.More(); {
		var e event
		if err := d.Decode(&e); err != nil {
			return nil, fmt.Errorf("parsing the output of go test: %w", err)
		}

		switch number := path.Base(e.Package); {
		case strings.HasPrefix(e.Output, "NOT STARTED: "):
			states[number] = NotBegun
		case e.Action == "pass" && e.Test == "TestExercise":
			states[number] = Passed
		case e.Action == "fail" && states[number] == "":
			states[number] = Failing
		}
	}
	return states, nil
}
