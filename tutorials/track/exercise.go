package track

import (
	"bytes"
	"cmp"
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

// versionLine has the digest that the copy of an exercise's file or of a lesson's text had before
// any edits.
var versionLine = regexp.MustCompile(`^(//|<!--) Version (\w+)\. .*\n\n`)

func withVersion(source []byte, isText bool) []byte {
	line := "// Version %s. make start updates this file only if you have not edited it."
	if isText {
		line = "<!--" + line[2:] + " -->"
	}
	return fmt.Appendf(nil, line+"\n\n%s", ipynb.Digest([]string{string(source)}), source)
}

// sourceVersion returns the version that a file was copied from, or "" if it no longer says.
func sourceVersion(data []byte) (version string, isEdited bool) {
	match := versionLine.FindSubmatch(data)
	if match == nil {
		return "", true
	}
	return string(match[2]), !bytes.Equal(data, withVersion(data[len(match[0]):], data[0] == '<'))
}

// A Verdict is the result of testing an exercise's file.
type Verdict struct {
	State  State
	Output string // what the answer or the compiler printed, and then the verdict in words
}

// GradeFile tests the answer in a lesson's file, and with inEngine also runs it in the engine.
func GradeFile(ctx context.Context, root string, l Lesson, inEngine bool) (Verdict, error) {
	if _, err := os.Stat(filepath.Join(root, l.File)); err != nil {
		return Verdict{}, fmt.Errorf("%s is missing; run make start to restore it", l.File)
	}
	events, err := testExercises(ctx, root, inEngine, "./"+path.Dir(l.File))
	if err != nil {
		return Verdict{}, err
	}

	var output strings.Builder
	ending := "FAILING: the test ended before its grader began"
	for _, e := range events {
		switch {
		case e.Action == "build-fail":
			ending = "FAILING: the exercise does not compile"
		case e.Test == "TestExercise" && (e.Action == "pass" || e.Action == "fail"):
			ending = ""
		case e.OutputType == "frame" || (e.Test == "" && summaryLine.MatchString(e.Output)):
		default:
			output.WriteString(e.Output)
		}
	}
	return Verdict{cmp.Or(fileStates(events)[l.Number], Failing), strings.TrimSpace(output.String() + ending)}, nil
}

// summaryLine matches what the go command says about a whole package.
var summaryLine = regexp.MustCompile(`^(# |ok\s|FAIL\s|exit status )`)

// GradeFiles runs the tests of the exercises whose files the reader has edited. A lesson's Exercise
// becomes the better of that verdict and its notebook's.
func GradeFiles(ctx context.Context, root string, lessons []Lesson) error {
	var dirs []string
	for _, l := range lessons {
		if l.IsEdited && l.Exercise != Passed {
			dirs = append(dirs, "./"+path.Dir(l.File))
		}
	}
	if dirs == nil {
		return nil
	}

	events, err := testExercises(ctx, root, false, dirs...)
	states := fileStates(events)
	order := []State{NotBegun, Failing, Passed}
	for i, l := range lessons {
		if state := states[l.Number]; slices.Index(order, state) > slices.Index(order, l.Exercise) {
			lessons[i].Exercise = state
		}
	}
	return err
}

func testExercises(ctx context.Context, root string, inEngine bool, dirs ...string) (events []event, err error) {
	// Vet could fail a correct answer over a debugging Printf.
	args := []string{"test", "-json", fmt.Sprint("-short=", !inEngine), "-vet=off", "-run", "^TestExercise$"}
	cmd := exec.CommandContext(ctx, "go", append(args, dirs...)...)
	cmd.Dir = root
	var out, problems bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problems
	err = interrupt.RunGroup(cmd)
	if _, failed := errors.AsType[*exec.ExitError](err); ctx.Err() != nil || (err != nil && (!failed || out.Len() == 0)) {
		return nil, fmt.Errorf("testing mine/exercises: %w\n%s", errors.Join(err, ctx.Err()), &problems)
	}

	for d := json.NewDecoder(&out); d.More(); {
		var e event
		if err := d.Decode(&e); err != nil {
			return nil, fmt.Errorf("parsing the output of go test: %w", err)
		}
		events = append(events, e)
	}
	return events, nil
}

// fileStates returns the states of the exercises that were tested, by the number of the lesson.
func fileStates(events []event) map[string]State {
	states := map[string]State{}
	for _, e := range events {
		switch number := path.Base(e.Package); {
		case strings.HasPrefix(e.Output, "NOT STARTED: "):
			states[number] = NotBegun
		case e.Action == "pass" && e.Test == "TestExercise":
			states[number] = Passed
		case e.Action == "fail" && states[number] == "":
			states[number] = Failing
		}
	}
	return states
}
