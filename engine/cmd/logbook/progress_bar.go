package main

import (
	"fmt"
	"io"
	"time"

	"github.com/schollz/progressbar/v3"
)

// newProgressBar returns a progress bar that is drawn only if w is a terminal. A total of -1 means unknown.
func newProgressBar(w io.Writer, total int64, what string) *progressbar.ProgressBar {
	if !isTerminal(w) {
		w = io.Discard
	}
	// Disable the progress bar's spinner, because the library's spinner goroutine has a data race.
	bar := progressbar.NewOptions64(total, progressbar.OptionSetWriter(w), progressbar.OptionSetDescription(what),
		progressbar.OptionSetSpinnerChangeInterval(0), progressbar.OptionShowCount(), progressbar.OptionShowIts(),
		progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
	_ = bar.RenderBlank()
	return bar
}

// noteOverBar prints a note in place of the progress bar, if w shows one.
func noteOverBar(w io.Writer, note string) {
	erase := ""
	if isTerminal(w) {
		erase = "\r\x1b[K"
	}
	fmt.Fprintln(w, erase+"note:", note)
}
