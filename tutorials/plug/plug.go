// Package plug runs a reader's answer inside the engine, and keeps a broken answer from breaking the notebook.
//
// A cell wraps its experiment in [Run]. The adapter that hands the answer to the engine wraps each call in [Call], and
// rejects a result that the engine cannot use with [Stop]. Both work on any goroutine, including the engine's own.
//
// The experiments of lessons 01 to 04 and 08 are in this package. Others are in packages of their own, so that a cell
// links only what it needs.
package plug

import (
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"logbook/engine/lab"
	"logbook/internal/race"
	"logbook/internal/screenful"
	"logbook/tutorials/internal/graded"
)

const (
	callTimeout       = 10 * time.Second // for one call of an answer
	experimentTimeout = race.Slowdown * 2 * time.Minute
	cleanupTimeout    = 3 * time.Second // for the deferred calls of a stopped experiment
)

// ErrNotStarted is the error of an experiment whose answer is still the exercise's placeholder.
var ErrNotStarted = errors.New("NOT STARTED")

// running receives the reason for stopping the current experiment. It is nil between experiments.
var running atomic.Pointer[chan error]

// Run runs an experiment and, if it could not finish, prints why. The cell succeeds in any case, so that "Run all"
// continues past an unsolved exercise. The line starts with "NOT STARTED:" for a placeholder, and otherwise with "STOPPED:".
func Run(experiment func()) {
	if err := Try(experiment); err != nil {
		Printf("%s\n", explain(err))
	}
}

// Printf prints a result of an experiment. Of all other lines that are printed during one, only the
// first and the last 20 are shown, since they may be an answer's debugging prints.
func Printf(format string, args ...any) { _ = screenful.Print(fmt.Sprintf(format, args...)) }

func explain(err error) string {
	if errors.Is(err, ErrNotStarted) {
		return err.Error() + ", then run this cell again"
	}
	return "STOPPED: " + err.Error()
}

// Try is like [Run], but returns the reason instead of printing it. Only one experiment may run at a time.
func Try(experiment func()) error {
	end := screenful.Begin()
	defer end()

	stopped, ended := make(chan error, 1), make(chan struct{})
	defer running.Store(running.Swap(&stopped))
	var result error
	go func() {
		defer close(ended)
		result = guard(experimentTimeout, experiment)
	}()
	select {
	case <-ended:
		if len(stopped) > 0 {
			return <-stopped
		}
		return result
	case err := <-stopped:
		select {
		case <-ended:
		case <-time.After(cleanupTimeout): // it is waiting for the goroutine that was stopped
			screenful.Abandon()
		}
		return err
	}
}

// Call returns the result of answer, which calls the reader's function. If that panics or does not return within ten
// seconds, Call stops the experiment with a message that starts with call, such as "expired([5 3], 4)".
func Call[T any](call string, answer func() T) T {
	var result T
	switch err := guard(callTimeout, func() { result = answer() }); {
	case errors.Is(err, ErrNotStarted):
		stop(err)
	case err != nil:
		Stop("%s: %w", call, err)
	}
	return result
}

// Stop ends the experiment with a message, and exits the calling goroutine after running its deferred calls. Outside
// an experiment it panics.
func Stop(format string, args ...any) { stop(fmt.Errorf(format, args...)) }

func stop(reason error) {
	stopped := running.Load()
	if stopped == nil {
		panic(reason)
	}
	select {
	case *stopped <- reason:
	default: // keep the first reason
	}
	runtime.Goexit()
}

// guard is lab.Guard, with ErrNotStarted in place of the placeholder's panic, and the line of any other.
func guard(timeout time.Duration, f func()) (err error) {
	defer func() {
		if todo := recover(); todo != nil {
			err = fmt.Errorf("%w: %v", ErrNotStarted, todo)
		}
	}()
	return lab.Guard(timeout, func() {
		defer graded.Locate()
		f()
	})
}
