package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"unicode"

	"logbook/tutorials/internal/course"
	"logbook/tutorials/track"
)

// An exercise is a lesson's exercise, and what is known about the answer in its file.
type exercise struct {
	track.Lesson
	task    course.Task
	verdict track.Verdict
	isStale bool // the file may have changed since the verdict
	hints   int  // how many the reader has asked for
}

func (e *exercise) isSolved() bool {
	return e.Exercise == track.Passed || e.verdict.State == track.Passed
}

// A view is what the screen shows of the course.
type view int

const (
	taskView   view = iota
	listView        // it also takes the number of an exercise
	askingView      // whether to show the solution
	solutionView
)

// A learner is the state of make learn. One goroutine calls its methods.
type learner struct {
	exercises []*exercise // in the order of the course
	grade     func(ctx context.Context, l track.Lesson, inEngine bool) (track.Verdict, error)

	current, previous *exercise
	movesOn           bool // a pass of the current exercise leads to the next
	wasSaved          bool // its verdict is that of a save, so a pass is news
	inEngine          bool // its next grading also runs it in the engine

	view  view
	typed string // in listView
	note  string

	job  *job // nil if no grader is running
	jobs sync.WaitGroup
}

// A job grades an exercise.
type job struct {
	*exercise
	cancel context.CancelFunc
	done   chan track.Verdict
}

// run draws the screen after each event, until the reader quits. saves has the numbers of lessons.
// Without keys, it returns as soon as the exercise on the screen has its verdict.
func (l *learner) run(ctx context.Context, keys <-chan rune, saves <-chan string, draw func()) {
	defer l.jobs.Wait()
	defer l.stopJob()

	for keys != nil || l.current.isStale {
		done := l.startJob(ctx)
		draw()

		select {
		case <-ctx.Done():
			return
		case verdict := <-done:
			l.finishJob(verdict)
		case number := <-saves:
			if e := l.find(number); e != nil {
				l.open(e)
				l.regrade()
				l.movesOn, l.wasSaved = true, true
			}
		case key, ok := <-keys:
			if !ok || key == 'q' || key == ctrlC || key == ctrlD {
				return
			}
			l.press(unicode.ToLower(key))
		}
	}
}

// startJob grades the current exercise if it needs that, or else one whose state the list lacks.
func (l *learner) startJob(ctx context.Context) <-chan track.Verdict {
	if l.job != nil && l.job.exercise != l.current && l.current.isStale {
		l.stopJob()
	}
	if l.job != nil {
		return l.job.done
	}

	e := l.current
	if !e.isStale {
		i := slices.IndexFunc(l.exercises, func(e *exercise) bool { return e.isStale })
		if i < 0 || l.view != listView {
			return nil
		}
		e = l.exercises[i]
	}

	ctx, cancel := context.WithCancel(ctx)
	j := &job{e, cancel, make(chan track.Verdict, 1)}
	inEngine := l.inEngine && e == l.current
	l.jobs.Go(func() {
		verdict, err := l.grade(ctx, e.Lesson, inEngine)
		if err != nil {
			verdict = track.Verdict{State: track.NotBegun, Output: "Your answer could not be graded: " + err.Error()}
		}
		j.done <- verdict
	})
	l.job = j
	return j.done
}

func (l *learner) stopJob() {
	if l.job != nil {
		l.job.cancel()
		l.job = nil
	}
}

func (l *learner) finishJob(verdict track.Verdict) {
	e := l.job.exercise
	l.stopJob()
	e.verdict, e.isStale = verdict, false
	if e != l.current || !l.movesOn || verdict.State != track.Passed {
		return
	}

	previous, note, view := l.previous, l.note, l.view
	if l.wasSaved {
		previous = e
		note = fmt.Sprintf("Exercise %s PASSED. Read on in %s.\n"+
			"To run that answer in the engine, press b and then e.", e.Number, e.Page)
	}
	if l.next() {
		l.previous, l.note = previous, note
	}
	if view == listView {
		l.view = view
	}
}

// next opens the next unsolved exercise, and reports whether there is one.
func (l *learner) next() bool {
	at := slices.Index(l.exercises, l.current) + 1
	for _, e := range slices.Concat(l.exercises[at:], l.exercises[:at]) {
		if !e.isSolved() {
			l.open(e)
			l.movesOn = true // an answer from an earlier day may pass
			return true
		}
	}

	l.note = "You have solved every exercise. On call is next: see tutorials/README.md."
	return false
}

func (l *learner) open(e *exercise) {
	if e != l.current {
		l.previous, l.current = l.current, e
	}
	e.isStale = e.isStale || e.verdict.State == ""
	l.movesOn, l.wasSaved, l.inEngine = false, false, false
	l.view, l.note = taskView, ""
}

// regrade discards the verdict of the current exercise, and ends a grader that is working on one.
func (l *learner) regrade() {
	l.stopJob()
	l.current.isStale = true
}

func (l *learner) find(number string) *exercise {
	i := slices.IndexFunc(l.exercises, func(e *exercise) bool { return e.Number == number })
	if i < 0 {
		return nil
	}
	return l.exercises[i]
}

func (l *learner) press(key rune) {
	e, was := l.current, l.view
	if was == listView && l.choose(key) {
		return
	}
	l.view, l.typed, l.note = taskView, "", ""

	switch {
	case was == askingView:
		if key == 'y' {
			l.view = solutionView
		}
	case key == 'h' && e.hints < len(e.task.Hints):
		e.hints++
	case key == 'h':
		l.note = "There are no more hints. Press s for the solution."
	case key == 's':
		l.view = askingView
	case key == 'l' || key == 'c':
		l.view = listView
	case key == 'n':
		l.next()
	case key == 'b' && l.previous != nil:
		l.open(l.previous)
	case key == 'e' || key == 'r':
		l.regrade()
		l.inEngine, l.movesOn, l.wasSaved = key == 'e', key == 'r', true
	}
}

// choose reports whether a key is part of typing an exercise's number.
func (l *learner) choose(key rune) bool {
	switch {
	case '0' <= key && key <= '9':
		l.typed += string(key)
	case key == backspace || key == '\b':
		l.typed = l.typed[:max(0, len(l.typed)-1)]
	case (key == '\r' || key == '\n') && l.typed != "":
		l.note = fmt.Sprintf("There is no exercise %s.", l.typed)
		if e := l.find(lessonNumber(l.typed)); e != nil {
			l.open(e)
		}
		l.typed = ""
	default:
		return false
	}
	return true
}
