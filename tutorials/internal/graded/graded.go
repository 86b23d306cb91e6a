// Package graded keeps an experiment from approving an answer that the exercise's grader rejects,
// and finds the line at which an answer has panicked.
package graded

import (
	"fmt"
	"time"

	"logbook/engine/lab"
	"logbook/internal/race"
)

const graderTimeout = race.Slowdown * 30 * time.Second // as in lab.Grade

// Check returns the grader's counterexample, or an error if the answer panics or does not return.
func Check(grade func() error) error {
	var counterexample error
	if err := lab.Guard(graderTimeout, func() { counterexample = grade() }); err != nil {
		return err
	}
	return counterexample
}

// verdict is plug.Verdict, whose package imports this one.
type verdict interface {
	~string
	OK() bool
}

// Experiment wraps an experiment, which tries only a few inputs. If it finds no damage but the grader finds a
// counterexample, the verdict is REJECTED.
func Experiment[F any, V verdict](answer F, grader func(F) error, experiment func(name string) V) func(name string) V {
	return func(name string) V {
		v := experiment(name)
		if !v.OK() {
			return v
		}
		if err := Check(func() error { return grader(answer) }); err != nil {
			return V(fmt.Sprint("REJECTED: this run did no damage, but the grader still rejects the answer: ", err))
		}
		return v
	}
}
