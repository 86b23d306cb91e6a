// Package screenful keeps a learner's debugging prints from burying a grader's verdict. While a
// grader runs, only the first and the last lines of this process's output are shown, with a count
// of the others. A long line counts once for every 400 bytes.
//
// Standard output and error are pipes meanwhile, so the limit covers println and package log too.
// A second process of this program reads them. Unlike a goroutine, it outlives a crash or os.Exit,
// and can still show the last lines and the stack trace.
package screenful

import (
	"fmt"
	"os"
	"sync"
)

// stdout is descriptor 1, even if a test has replaced os.Stdout.
var stdout = os.Stdout

var state struct {
	sync.Mutex
	relay       *relay // nil if it has not been started, or cannot be
	started     bool
	graders     int  // how many are running
	isAbandoned bool // one of them has given up on a goroutine
	isMuted     bool // that goroutine floods the output, so only Print is shown
}

// Begin limits the output until end is called. Calls may nest. Where no second process can be
// started, it has no effect.
func Begin() (end func()) {
	state.Lock()
	defer state.Unlock()

	if !state.started {
		state.started = true
		state.relay, _ = startRelay()
	}
	if state.relay == nil || state.isMuted {
		return func() {}
	}

	if state.graders == 0 {
		state.relay.send(markBegin)
		state.relay.redirect()
	}
	state.graders++
	return finish
}

func finish() {
	state.Lock()
	defer state.Unlock()

	state.graders--
	if state.graders > 0 {
		return
	}

	mark := markEnd
	if state.isAbandoned {
		mark = markAbandon
	}
	state.isMuted = state.relay.send(mark)
	state.isAbandoned = false
	if !state.isMuted {
		state.relay.restore()
	}
}

// Abandon notes that a grader has stopped waiting for the learner's code. Nothing can stop that
// goroutine, so if it has been flooding the output, only Print is shown from then on.
func Abandon() {
	state.Lock()
	defer state.Unlock()
	state.isAbandoned = state.graders > 0
}

// Print prints text that is not the learner's, and is never omitted.
func Print(text string) error {
	state.Lock()
	defer state.Unlock()

	if (state.graders > 0 || state.isMuted) && os.Stdout == stdout {
		text = string(encode(markText, text))
	}
	_, err := fmt.Print(text)
	return err
}
