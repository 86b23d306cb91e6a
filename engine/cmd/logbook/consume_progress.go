package main

import (
	"fmt"
	"io"
	"time"
)

// searchProgress is a status line for a search, which may print nothing for a long time. It appears on a terminal after
// a second without output.
type searchProgress struct {
	terminal    io.Writer // nil if there is no status line
	done, total int64     // offsets
	due         time.Time
	visible     bool
}

func (p *searchProgress) start(w io.Writer, wanted bool) {
	if wanted && isTerminal(w) {
		p.terminal, p.due = w, time.Now().Add(time.Second)
	}
}

func (p *searchProgress) add(offsets int64) {
	p.done += offsets
	if p.terminal != nil && time.Now().After(p.due) {
		fmt.Fprintf(p.terminal, "\r\x1b[Ksearched %d of %d offsets", p.done, p.total)
		p.visible, p.due = true, time.Now().Add(200*time.Millisecond)
	}
}

// clear erases the line before other output.
func (p *searchProgress) clear() {
	if p.terminal == nil {
		return
	}
	if p.visible {
		fmt.Fprint(p.terminal, "\r\x1b[K")
	}
	p.visible, p.due = false, time.Now().Add(time.Second)
}
