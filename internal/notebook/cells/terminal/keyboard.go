package terminal

import (
	"io"
	"sync"
	"time"
)

// A Keyboard connects the input boxes of a notebook to a program's standard input.
type Keyboard struct {
	Input io.WriteCloser
	// ShowBox shows an input box, and later calls answer with what the user has typed.
	ShowBox func(prompt string, isPassword bool, answer func(text string))

	mu        sync.Mutex
	isAsking  bool
	sightings int // how many polls in a row have found the program waiting
}

// endOfInput is what a console sends for Ctrl-D.
const endOfInput = "\x04"

// Ask shows an input box, unless one is open.
func (k *Keyboard) Ask(prompt string, isPassword bool) {
	k.mu.Lock()
	wasAsking := k.isAsking
	k.isAsking = true
	k.mu.Unlock()

	if !wasAsking {
		k.ShowBox(prompt, isPassword, k.answer)
	}
}

func (k *Keyboard) answer(text string) {
	k.mu.Lock()
	k.isAsking = false
	k.sightings = 0
	k.mu.Unlock()

	if text == endOfInput {
		k.Input.Close()
		return
	}
	_, _ = io.WriteString(k.Input, text+"\n") // the program may have ended
}

// Watch shows an input box whenever a process waits for its standard input, until ended is closed.
// Only Linux reveals that.
func (k *Keyboard) Watch(pid int, ended <-chan struct{}) {
	k.watch(func() bool { return waitsForInput(pid) }, ended)
}

func (k *Keyboard) watch(isWaiting func() bool, ended <-chan struct{}) {
	poll := time.Tick(100 * time.Millisecond)
	for {
		select {
		case <-ended:
			return
		case <-poll:
		}

		// The first sighting may come before the program's own request for a box has arrived.
		if k.sight(isWaiting()) >= 2 {
			k.Ask("", false)
		}
	}
}

func (k *Keyboard) sight(isWaiting bool) int {
	k.mu.Lock()
	defer k.mu.Unlock()

	k.sightings++
	if !isWaiting || k.isAsking {
		k.sightings = 0
	}
	return k.sightings
}
