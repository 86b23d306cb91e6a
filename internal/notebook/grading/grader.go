package grading

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"logbook/internal/fairtime"
	"logbook/internal/notebook/nbtest"
	"logbook/internal/notebook/nbtest/expect"
	"logbook/internal/notebook/nbtest/runner"
)

const (
	// runLimit ends a program that package lab cannot, such as one that hangs in an init function.
	// A check gets five times what it took with the teacher's solution besides.
	runLimit = time.Minute
	// teacherLimit allows for a check that takes real time, and for the first build of its packages.
	teacherLimit = 10 * time.Minute
	buildLimit   = 2 * time.Minute

	maxBuilds = 20   // of one check, each without more of the code that does not compile
	maxReason = 2000 // in bytes
)

// A grader runs the checks of an assignment.
type grader struct {
	*Assignment
	workspace *nbtest.Workspace
	lastLine  string           // see program.code
	programs  map[*Cell]string // the executables of the cells that prepare for the checks
	expected  map[*check]trial // with the teacher's solutions
	graded    []*check         // those of the checks that do give a verdict
	exercises []*exercise
}

// A trial is the outcome of one check.
type trial struct {
	status   Status
	reason   string
	errors   []string // of the compiler
	isBuilt  bool
	isLate   bool // a time limit may have failed it
	verdicts int
	duration time.Duration
}

// Grade grades the submissions at some paths against the teacher's notebook, on all cores. A path
// is a notebook or a student's directory; a single directory may also hold the whole class. It calls
// progress, from one goroutine at a time, with the number of submissions that are done.
func Grade(
	ctx context.Context, teacher string, paths []string, progress func(done, total int),
) (Report, error) {
	if err := ctx.Err(); err != nil {
		return Report{}, err
	}
	a, err := Load(teacher)
	if err != nil {
		return Report{}, err
	}
	entries, err := a.findSubmissions(paths)
	if err != nil {
		return Report{}, err
	}
	if a.checks == nil {
		return Report{}, a.noExerciseError()
	}

	progress(0, len(entries))
	g, err := a.start(ctx, omittedPaths(teacher, entries))
	if err != nil {
		return Report{}, err
	}
	defer g.workspace.Close()
	if err := g.checkSolutions(); err != nil {
		return Report{}, err
	}
	if _, err := g.tryHandout(ctx); err != nil {
		return Report{}, err
	}

	report := Report{Students: make([]Result, len(entries))}
	for _, e := range g.exercises {
		report.Exercises = append(report.Exercises, e.name)
	}

	return report, g.gradeAll(ctx, entries, report.Students, progress)
}

// errLate ends the grading of a submission that has reached a time limit beside others.
var errLate = errors.New("a time limit was reached")

// gradeAll grades on all cores. Those who reach a time limit are then graded again one at a time,
// so that no mark depends on what ran beside it.
func (g *grader) gradeAll(
	ctx context.Context, entries []entry, results []Result, progress func(done, total int),
) error {
	var mu sync.Mutex
	var late []int
	done := 0
	grade := func(ctx context.Context, i int, isAlone bool) (err error) {
		results[i], err = g.grade(ctx, entries[i], isAlone)

		mu.Lock()
		defer mu.Unlock()
		switch {
		case errors.Is(err, errLate):
			late = append(late, i)
			return nil
		case err == nil:
			done++
			progress(done, len(entries))
		}
		return err
	}

	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i := range entries {
		group.Go(func() error { return grade(groupCtx, i, false) })
	}
	err := group.Wait()
	for _, i := range late {
		if err == nil {
			err = grade(ctx, i, true)
		}
	}
	return err
}

func (a *Assignment) noExerciseError() error {
	return fmt.Errorf("%s has no exercise: no cell calls lab.Grade or lab.Exercise; "+
		"name the teacher's notebook first, and then the submissions", a.path)
}

// CheckHandout returns an error unless every check builds without the solutions, and no exercise
// passes.
func (a *Assignment) CheckHandout(ctx context.Context) error {
	if a.checks == nil {
		return nil
	}
	g, err := a.start(ctx, nil)
	if err != nil {
		return err
	}
	defer g.workspace.Close()

	trials, err := g.tryHandout(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range g.exercises {
		if !slices.ContainsFunc(e.checks, func(k *check) bool { return trials[k].status != Passed }) {
			errs = append(errs, fmt.Errorf("%s: %s passes without the cells tagged %q, so students "+
				"would get its answer; leave only a stub of %s outside those cells",
				a.path, e.checks[0], SolutionTag, e.name))
		}
		errs = append(errs, a.checkVisible(e.checks[0]))
	}
	return errors.Join(errs...)
}

// checkVisible returns an error if a check that students get needs code that they do not.
func (a *Assignment) checkVisible(k *check) error {
	for _, key := range k.scope.keys {
		d := k.needs[key]
		if d != nil && !k.isHidden && a.handout.last[key] == nil && d.Names != nil {
			return fmt.Errorf("%s: %s needs %s, which is only in a cell tagged %q; move it to a cell "+
				"that students get", a.path, k, d.Name(), HiddenTag)
		}
	}
	return nil
}

// start runs the teacher's solutions, which shows which statements are checks.
func (a *Assignment) start(ctx context.Context, omitted []string) (*grader, error) {
	w, err := nbtest.OpenWorkspace(ctx, a.path, omitted)
	if err != nil {
		return nil, err
	}
	g := &grader{Assignment: a, workspace: w, lastLine: rand.Text(), programs: map[*Cell]string{}}
	if err := g.trySolutions(ctx); err != nil {
		w.Close()
		return nil, err
	}
	return g, nil
}

func (g *grader) trySolutions(ctx context.Context) (err error) {
	for _, k := range g.checks {
		if why := g.workspace.Refusal(k.cell.step); why != "" && k.graded != nil {
			return fmt.Errorf("%s: %s cannot run: %s", g.path, k, why)
		}
	}

	solutions := g.newSubmission(g.cells, func(c *Cell) bool { return c.isSolution || !c.isHidden })
	last := g.checks[len(g.checks)-1].cell
	for _, c := range g.cells[:last.number] {
		if g.prepare[c] == nil || g.workspace.Refusal(c.step) != "" {
			continue
		}

		// As in the kernel, a cell that fails does not stop the others.
		if g.programs[c], err = g.build(ctx, newProgram(g.prepare[c], solutions)); err != nil {
			return err
		}
	}

	g.expected, err = g.try(ctx, programsOf(g.checks, solutions), nil)
	g.graded = slices.DeleteFunc(slices.Clone(g.checks), func(k *check) bool {
		return k.graded == nil && g.expected[k].isBuilt && g.expected[k].verdicts == 0
	})
	g.exercises = g.group(g.graded)
	return err
}

func (g *grader) checkSolutions() error {
	if g.exercises == nil {
		return g.noExerciseError()
	}

	var errs []error
	for _, k := range g.graded {
		if t := g.expected[k]; t.status != Passed || t.errors != nil {
			errs = append(errs, fmt.Errorf("%s: %s does not pass with the cells tagged %q, "+
				"so no one is graded: %s", g.path, k, SolutionTag, t.explain()))
		}
	}
	return errors.Join(errs...)
}

// tryHandout runs the checks on what students are given. It fails if one needs a solution's code.
func (g *grader) tryHandout(ctx context.Context) (map[*check]trial, error) {
	handout := g.newSubmission(g.cells, (*Cell).isHandedOut)
	trials, err := g.try(ctx, programsOf(g.graded, handout), nil)
	errs := []error{err}
	for _, k := range g.graded {
		// A stub may be meant not to compile. Then the first error is not in the teacher's code.
		if t, ok := trials[k]; ok && !t.isBuilt && len(t.errors) == 1 {
			errs = append(errs, fmt.Errorf("%s: %s does not build without the cells tagged %q; "+
				"give students a stub of what it needs, or move that to the check's cell: %s",
				g.path, k, SolutionTag, t.errors[0]))
		}
	}
	return trials, errors.Join(errs...)
}

// grade marks one submission. An error is about this machine, not about the submission.
func (g *grader) grade(ctx context.Context, e entry, isAlone bool) (Result, error) {
	r := Result{Student: e.student, Notebook: e.given}
	note := func(texts ...string) {
		for _, text := range texts {
			if text != "" && !slices.Contains(r.Notes, text) {
				r.Notes = append(r.Notes, text)
			}
		}
	}
	note(e.note)

	s, err := g.readSubmission(e.absolute)
	if err != nil {
		reason := strings.ReplaceAll(err.Error(), e.absolute, e.given)
		if errors.Is(err, fs.ErrNotExist) {
			reason = e.given + " is missing"
		} else if !isNotebook(e.given) {
			reason = e.given + " is not a notebook; unpack it, or ask for the .ipynb file"
		}
		note(truncate(reason))
		for _, x := range g.exercises {
			r.Marks = append(r.Marks, Mark{Exercise: x.name, Status: NotGraded})
		}
		return r, ctx.Err()
	}

	try := func(programs map[*check]*program) (map[*check]trial, error) {
		trials, err := g.try(ctx, programs, g.hasFailedExercise)
		for _, t := range trials {
			if t.isLate && !isAlone {
				return nil, errLate
			}
		}
		return trials, err
	}
	trials, err := try(programsOf(g.graded, s))
	if err != nil {
		return r, err
	}
	programs, differences := s.plainPrograms(g.exercises)
	plain, err := try(programs)
	if err != nil {
		return r, err
	}

	for _, x := range g.exercises {
		m, doubt := s.reconcile(x, mark(x, s, trials), differences[x], plain)
		if c := s.decidingCell(x, m.Status); c != nil {
			note(fmt.Sprintf("%s: %s without the student's own commands and statements; look at cell %d",
				x.name, m.Status, c.number))
			m.Status = Unclear
		}
		r.Marks = append(r.Marks, m)
		note(doubt)
		note(s.edits(x)...)

		if m.Status != Passed {
			note(s.unseenWork(e, x)...)
			continue
		}
		r.Score++
		if errs := slices.Concat(trials[x.checks[0]].errors, plain[x.checks[0]].errors); errs != nil {
			note(truncate("graded without code that does not compile (" + errs[0] + ")"))
		}
	}
	return r, nil
}

// hasFailedExercise reports whether the visible check of a hidden one's exercise has not passed.
func (g *grader) hasFailedExercise(k *check, trials map[*check]trial) bool {
	return slices.ContainsFunc(g.exercises, func(e *exercise) bool {
		first, isTried := trials[e.checks[0]]
		return isTried && first.status != Passed && slices.Contains(e.checks, k)
	})
}

func mark(e *exercise, s *submission, trials map[*check]trial) Mark {
	for i, k := range e.checks {
		t := trials[k]
		switch {
		case t.status == Passed:
			continue
		case !s.hasStarted(e) && (t.status == NotStarted || t.isBuilt):
			return Mark{e.name, NotStarted, ""}
		case k.isHidden && (i > 0 || t.status == Failing):
			return Mark{e.name, FailingHidden, t.explain()}
		case t.errors != nil:
			return Mark{e.name, Failing, t.explain()}
		}
		return Mark{e.name, t.status, t.explain()}
	}
	return Mark{e.name, Passed, ""}
}

func (t trial) explain() string {
	if t.errors != nil {
		return truncate("it does not compile: " + t.errors[0])
	}
	return truncate(t.reason)
}

func truncate(text string) string {
	if len(text) <= maxReason {
		return text
	}
	return strings.ToValidUTF8(text[:maxReason], "") + "…"
}

// try goes through the teacher's cells in a new run, with some programs in place of the checks.
func (g *grader) try(
	ctx context.Context, programs map[*check]*program, skips func(*check, map[*check]trial) bool,
) (map[*check]trial, error) {
	if err := ctx.Err(); err != nil || programs == nil {
		return nil, err
	}
	run, err := g.workspace.Start()
	if err != nil {
		return nil, err
	}
	defer run.Stop()

	trials := map[*check]trial{}
	last := g.checks[len(g.checks)-1].cell
	for _, c := range g.cells[:last.number] {
		if c.step == 0 || (c.isSolution && !c.isHidden) {
			continue
		}
		g.runPreparation(ctx, run, c)

		for _, k := range g.checks {
			if k.cell != c || programs[k] == nil || (skips != nil && skips(k, trials)) {
				continue
			}
			if trials[k], err = g.tryCheck(ctx, run, k, programs[k]); err != nil {
				return nil, err
			}
		}
	}
	return trials, ctx.Err()
}

// runPreparation runs what a cell does without the answers. If that fails, and a check depends on
// it, the teacher's solution fails too.
func (g *grader) runPreparation(ctx context.Context, run *nbtest.Run, c *Cell) {
	ctx, cancel := fairtime.WithTimeout(ctx, teacherLimit)
	defer cancel()
	if err := run.RunCommandsOf(ctx, c.step); err == nil && g.programs[c] != "" {
		run.RunProgram(ctx, g.programs[c])
	}
}

func (g *grader) tryCheck(ctx context.Context, run *nbtest.Run, k *check, p *program) (trial, error) {
	executable, err := g.build(ctx, p)
	if err != nil || executable == "" {
		return trial{status: Failing, errors: p.errors, isLate: slices.ContainsFunc(p.errors, timedOut.MatchString)}, err
	}
	defer os.RemoveAll(filepath.Dir(executable))

	limit := teacherLimit
	expected, isKnown := g.expected[k]
	if isKnown {
		limit = (runLimit + 5*expected.duration).Round(time.Second)
	}
	limited, cancel := fairtime.WithTimeout(ctx, limit)
	defer cancel()

	start := time.Now()
	outcome := run.RunProgram(limited, executable)
	if errors.Is(outcome.Err, context.DeadlineExceeded) {
		outcome.Err = fmt.Errorf("it was stopped after %v", limit)
	}
	t := trial{isBuilt: true, errors: p.errors, verdicts: len(outcome.Grades), duration: time.Since(start)}
	t.status, t.reason = g.judge(outcome, max(1, expected.verdicts))
	t.isLate = t.status == Failing && (limited.Err() != nil || timedOut.MatchString(t.reason))
	return t, ctx.Err()
}

// timedOut matches the reasons that a busy machine can cause: the limit of package lab, a check's
// own deadline, a slow build, and a process that the system has killed for lack of memory.
var timedOut = regexp.MustCompile(`(?i)timed out|timeout|deadline exceeded|did not end within|signal: killed`)

// unfinished is the reason that package lab records before a check starts.
const unfinished = "the check did not finish"

var crash = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)

// judge passes a program that has run to its end, with enough verdicts, all of which are PASSED.
func (g *grader) judge(o runner.Outcome, verdicts int) (Status, string) {
	hasEnded := strings.Contains(o.Stderr, g.lastLine)
	for _, grade := range o.Grades {
		switch {
		case grade.Verdict == expect.NotStarted:
			return NotStarted, grade.Reason
		case grade.Verdict == expect.Failing && (hasEnded || grade.Reason != unfinished):
			return Failing, grade.Reason
		}
	}

	switch {
	case o.Err != nil:
		return Failing, "the program did not finish: " + cmp.Or(crash.FindString(o.Stderr), o.Err.Error())
	case !hasEnded:
		return Failing, "the program exited before the check had finished"
	case len(o.Grades) < verdicts:
		return Failing, fmt.Sprintf("the check gave %d of its %d verdicts", len(o.Grades), verdicts)
	}
	return Passed, ""
}

// build returns a program's executable, or "" if it has errors that it cannot recover from.
func (g *grader) build(ctx context.Context, p *program) (string, error) {
	limit := teacherLimit
	if g.expected != nil {
		limit = buildLimit
	}
	limited, cancel := fairtime.WithTimeout(ctx, limit)
	defer cancel()

	for range maxBuilds {
		var executable string
		code, err := p.code(limited, g.workspace, g.lastLine)
		if err == nil {
			executable, err = g.workspace.Build(limited, p.cell.step, code)
		}
		if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
			p.errors = append(p.errors, fmt.Sprintf("the build did not end within %v", limit))
			return "", nil
		}
		failure, ok := errors.AsType[*nbtest.BuildError](err)
		if !ok {
			return executable, err
		}
		if !p.rejectErrors(failure.Output) {
			break
		}
	}
	return "", nil
}
