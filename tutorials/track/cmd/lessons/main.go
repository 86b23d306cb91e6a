// Lessons shows the reader's progress, and grades the exercises and the build steps. The command
// "logbook lessons" builds and runs it.
//
//	lessons [-project DIR] [-json] [COMMAND]
//
// The commands are start, learn [LESSON], cells LESSON [CELL], judge LESSON, reset LESSON, serve PORT
// and phase N.
//
// It exits with 0 on success, 1 on an error or a failed check, and 2 if the step could not be graded.
// If a signal cuts it short, it ends by that signal.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"

	"logbook/internal/interrupt"
	"logbook/tutorials/internal/course"
	"logbook/tutorials/track"
	"logbook/tutorials/track/internal/verdict"
)

func main() {
	dir := flag.String("project", ".", "a directory in the checkout of the project")
	asJSON := flag.Bool("json", false, "print JSON")
	flag.Parse()
	ctx, stop := interrupt.Notify(context.Background())
	err := run(ctx, *dir, flag.Args(), *asJSON, func(v any, text func(w io.Writer)) error {
		if *asJSON {
			return json.NewEncoder(os.Stdout).Encode(v)
		}
		t := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
		text(t)
		return t.Flush()
	})
	sig := stop()
	if err == nil {
		return
	}
	if sig != 0 {
		fmt.Fprintln(os.Stderr, "interrupted before it finished")
		interrupt.Exit(sig)
	}

	if !errors.Is(err, syscall.EPIPE) { // stay quiet when piped into a command such as head
		fmt.Fprintln(os.Stderr, err)
	}
	code := 1
	if _, ok := errors.AsType[noVerdict](err); ok {
		code = 2
	}
	os.Exit(code)
}

// noVerdict wraps an error that prevented grading, which exits with 2 instead of 1.
type noVerdict struct{ error }

type printer func(v any, text func(w io.Writer)) error

func run(ctx context.Context, dir string, args []string, asJSON bool, print printer) error {
	command, lesson := "", ""
	if len(args) > 0 {
		command = args[0]
	}
	if len(args) > 1 {
		lesson = lessonNumber(args[1])
	}
	root, err := track.Root(dir)
	if err != nil {
		if command == "judge" {
			return noVerdict{err}
		}
		return err
	}
	if err := leaveForeignWorkspace(ctx, root); err != nil {
		return noVerdict{err}
	}

	switch {
	case command == "" && len(args) == 0:
		return list(ctx, root, print)
	case command == "start" && len(args) == 1:
		return start(root, print)
	case command == "learn" && len(args) <= 2:
		return learn(ctx, root, lesson, print, asJSON)
	case command == "cells" && (len(args) == 2 || len(args) == 3):
		return runCells(ctx, root, lesson, args[2:])
	case command == "judge" && len(args) == 2:
		return judge(ctx, root, lesson, print)
	case command == "serve" && len(args) == 2:
		return track.Serve(ctx, root, args[1], os.Stdout)
	case command == "phase" && len(args) == 2:
		return testPhase(ctx, root, args[1])
	case command == "reset" && len(args) == 2:
		return reset(root, lesson, print)
	}
	return noVerdict{errors.New("usage: lessons [-project DIR] [-json] " +
		"[start | learn [LESSON] | cells LESSON [CELL] | judge LESSON | reset LESSON | serve PORT | phase N]")}
}

// list grades every step and prints the progress of all lessons.
func list(ctx context.Context, root string, print printer) error {
	lessons, err := track.Lessons(root)
	if err != nil {
		return err
	}
	parts := map[string]track.Result{}
	if track.Started(root) {
		if err := track.GradeFiles(ctx, root, lessons); err != nil {
			return err
		}
		results, err := track.Judge(ctx, root, track.Steps...)
		if err != nil {
			return err
		}
		for _, r := range results {
			parts[r.Step.Lesson] = r
		}
	}
	return print(lessonsJSON(lessons, parts), func(w io.Writer) {
		describeLessons(w, root, lessons, parts)
		for _, l := range lessons {
			fmt.Fprint(w, damageNotice(root, l.Path))
		}
	})
}

// testPhase runs the tests of a phase's lessons and engine packages. number may also be "oncall".
func testPhase(ctx context.Context, root, number string) error {
	heading, phase := course.OnCall.Title, course.OnCall
	if !strings.EqualFold(strings.NewReplacer("-", "", " ", "").Replace(number), "oncall") {
		n, err := strconv.Atoi(number)
		if err != nil || n < 0 || n >= len(course.Phases) {
			return noVerdict{fmt.Errorf("there is no phase %q; choose one from 0 to %d, or oncall", number, len(course.Phases)-1)}
		}
		heading, phase = course.Heading(n), course.Phases[n]
	}
	cmd := exec.CommandContext(ctx, "go", append([]string{"test", "-timeout", "30m"}, phase.TestedPackages()...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = root, os.Stdout, os.Stderr
	const scope = "This tests the course and the engine, not your answers; for those, run: make lessons"
	fmt.Printf("%s\n%s\n%s\n", heading, scope, strings.Join(cmd.Args, " "))
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("testing phase %s: %w", number, err)
	}
	return nil
}

// judge runs the checks of one lesson's part.
func judge(ctx context.Context, root, lesson string, print printer) error {
	step, ok := track.StepOf(lesson)
	if !ok {
		return noVerdict{fmt.Errorf("lesson %q has no build step; choose one of %s%s",
			lesson, strings.Join(stepNumbers(), ", "), exerciseNotice(root, lesson))}
	}
	results, err := track.Judge(ctx, root, step)
	if err != nil {
		return noVerdict{err}
	}
	r := results[0]
	if err := print(newStepJSON(r), func(w io.Writer) {
		fmt.Fprintf(w, "This grades the build step of lesson %s, in mine/%s.%s\n\n", lesson, step.Part, exerciseNotice(root, lesson))
		describeStep(w, r)
	}); err != nil {
		return err
	}
	if len(r.Checks) == 0 {
		return fmt.Errorf("build step %s is %s: mine/%s does not compile", lesson, stateWord(r), r.Step.Part)
	}
	if r.State != track.Passed {
		return fmt.Errorf("build step %s is %s: %d of %d checks pass", lesson, stateWord(r), r.Held(), len(r.Checks))
	}
	return nil
}

// exerciseNotice returns lines that say where a lesson's exercise is, or "" if it has no such file.
func exerciseNotice(root, number string) string {
	lessons, _ := track.Lessons(root) // a damaged notebook does not keep a step from being graded
	for _, l := range lessons {
		if l.Number == number && l.File != "" {
			return fmt.Sprintf("\nThe lesson's exercise is separate, in %s.\nTo grade that, run: make learn N=%s", l.File, number)
		}
	}
	return ""
}

// stateWord describes a step's state. A step that is incomplete but fails no check is "in progress".
func stateWord(r track.Result) string {
	wrong := func(c track.Check) bool { return c.State == track.Failing }
	if r.State == track.Failing && r.Output == "" && !slices.ContainsFunc(r.Checks, wrong) {
		return "in progress"
	}
	return stateLabel(r.State)
}

// exerciseWord describes the state of a lesson's exercises. Like a step, a lesson that is
// incomplete but fails no check is "in progress".
func exerciseWord(root string, l track.Lesson) string {
	if l.Exercise == track.Failing {
		progress, err := verdict.Read(filepath.Join(root, filepath.FromSlash(l.Path)))
		if err == nil && progress == verdict.InProgress {
			return string(progress)
		}
	}
	return stateLabel(l.Exercise)
}

// stateLabel returns the text shown for a state. JSON output uses the state's own value.
func stateLabel(s track.State) string {
	if s == track.NotBegun {
		return "not started"
	}
	return string(s)
}

// lessonNumber lets people write 4 for 04, and the path of a copy in mine for its name.
func lessonNumber(s string) string {
	dir, name := path.Split(strings.TrimPrefix(path.Clean("/"+s), "/mine/"))
	if len(name) == 1 {
		name = "0" + name
	}
	return strings.TrimPrefix(dir, "/") + strings.TrimSuffix(name, ".ipynb")
}

func stepNumbers() (out []string) {
	for _, s := range track.Steps {
		out = append(out, s.Lesson)
	}
	return out
}

type checkJSON struct {
	Name    string      `json:"name"`
	State   track.State `json:"state"`
	Message string      `json:"message,omitempty"`
}

type stepJSON struct {
	Lesson string      `json:"lesson"`
	Part   string      `json:"part"`
	State  track.State `json:"state"`
	Checks []checkJSON `json:"checks"`
	Output string      `json:"output,omitempty"`
}

func newStepJSON(r track.Result) stepJSON {
	out := stepJSON{Lesson: r.Step.Lesson, Part: r.Step.Part, State: r.State, Checks: []checkJSON{}, Output: r.Output}
	for _, c := range r.Checks {
		out.Checks = append(out.Checks, checkJSON(c))
	}
	return out
}

type lessonJSON struct {
	Lesson   string      `json:"lesson"`
	Title    string      `json:"title"`
	Exercise track.State `json:"exercise"`
	Step     *stepJSON   `json:"step,omitempty"`
}

func lessonsJSON(lessons []track.Lesson, parts map[string]track.Result) []lessonJSON {
	out := []lessonJSON{}
	for _, l := range lessons {
		j := lessonJSON{Lesson: l.Number, Title: l.Title, Exercise: l.Exercise}
		if r, ok := parts[l.Number]; ok {
			s := newStepJSON(r)
			j.Step = &s
		}
		out = append(out, j)
	}
	return out
}

func describeLessons(
	w io.Writer, root string, lessons []track.Lesson, parts map[string]track.Result,
) {
	fmt.Fprintf(w, "%-46s %-11s %s\n", "lesson", "exercise", "build step")
	for _, l := range lessons {
		exercise, system := "-", ""
		if l.HasExercise {
			exercise = exerciseWord(root, l)
		}
		if s, ok := track.StepOf(l.Number); ok {
			system = fmt.Sprintf("%-8s %s", s.Part, stateLabel(track.NotBegun))
			if r, judged := parts[l.Number]; judged && r.State != track.NotBegun {
				system = fmt.Sprintf("%-8s %s", s.Part, stateWord(r))
				if len(r.Checks) == 0 {
					system += ", does not compile"
				} else if r.State == track.Failing {
					system += fmt.Sprintf(", %d of %d checks pass", r.Held(), len(r.Checks))
				}
			}
		}
		fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("%s  %-42s %-11s %s", l.Number, l.Title, exercise, system), " "))
	}

	fmt.Fprintln(w, "\nAn exercise counts in mine/exercises, or in its notebook as last saved (Ctrl+S in JupyterLab).")
	if len(parts) == 0 {
		fmt.Fprintln(w, "to get your own copies, and the starter code of the build steps: make start")
	} else if next, ok := track.Next(lessons); ok {
		describeNext(w, next)
	}
}

func describeNext(w io.Writer, l track.Lesson) {
	fmt.Fprintf(w, "next: lesson %s, %s\n", l.Number, l.Title)
	fmt.Fprintf(w, "  in JupyterLab:  %s\n", l.Path)
	if l.File != "" {
		fmt.Fprintf(w, "  in an editor:   %s, with: make learn\n", l.File)
	}
}

func describeStep(w io.Writer, r track.Result) {
	fmt.Fprintf(w, "build step %s: %s\n\n", r.Step.Lesson, r.Step.What)
	if r.State == track.NotBegun && len(r.Checks) > 0 { // all checks have the same message
		fmt.Fprintf(w, "  %s: %s\n", stateLabel(track.NotBegun), r.Checks[0].Message)
		return
	}
	word := map[track.State]string{track.Passed: "ok", track.Failing: "FAIL", track.NotBegun: "to do"}
	last := ""
	for _, c := range r.Checks {
		state, message := word[c.State], c.Message
		if why, is := strings.CutPrefix(message, "not tried: "); is {
			state, message = "skipped", why
		}
		fmt.Fprintf(w, "  %-10s %s\n", state, c.Name)
		if c.State != track.Passed && message != last {
			last = message
			for line := range strings.Lines(message) {
				fmt.Fprintf(w, "             %s\n", strings.TrimRight(line, "\n"))
			}
		}
	}
	for line := range strings.Lines(r.Output) {
		if strings.TrimSpace(line) != "" && !strings.HasPrefix(line, "# ") { // skip the compiler's "# package" line
			fmt.Fprintf(w, "  %s\n", strings.TrimRight(line, "\n"))
		}
	}
	if part := r.Step.Part; len(r.Checks) == 0 && strings.Contains(r.Output, part+"_test.go:") {
		fmt.Fprintf(w, "\n%s_test.go is the grader. It needs the names and signatures in tutorials/track/starter/%s/%s.go.\n", part, part, part)
	}
	if r.State == track.Passed {
		if len(r.Checks) == 1 {
			fmt.Fprintln(w, "\npassed")
			return
		}
		fmt.Fprintf(w, "\npassed all %d checks\n", len(r.Checks))
	}
}
