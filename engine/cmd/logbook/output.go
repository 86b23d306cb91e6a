package main

import (
	"io"
	"os"
	"sync"

	"golang.org/x/term"
)

// output is standard output. It keeps the first error, so that a command whose results were not
// written fails even if it ignores that error.
type output struct {
	w io.Writer

	mu  sync.Mutex
	err error
}

func (o *output) Write(b []byte) (int, error) {
	n, err := o.w.Write(b)
	o.setError(err)
	return n, err
}

func (o *output) setError(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil {
		o.err = err
	}
}

func (o *output) firstError() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.err
}

// fileBehind returns the file or pipe to which a command's standard output goes, or nil.
func fileBehind(stdout io.Writer) *os.File {
	if o, ok := stdout.(*output); ok {
		stdout = o.w
	}
	f, _ := stdout.(*os.File)
	return f
}

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
