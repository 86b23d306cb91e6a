// Package graded keeps an experiment from approving an answer that the exercise's grader rejects.
package graded

import (
	"fmt"
	"time"

	"logbook/engine/lab"
	"logbook/internal/race"
)

const graderTimeout = race.Slowdown * 30 * time.Second // as in lab.Grade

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
		var counterexample error
		err := lab.Guard(graderTimeout, func() { counterexample = grader(answer) })
		if err == nil {
			err = counterexample
		}
		if err != nil {
			return V(fmt.Sprint("REJECTED: this run did no damage, but the grader still rejects the answer: ", err))
		}
		return v
	}
}
