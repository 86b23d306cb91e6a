package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
)

// outcome is how a command ended.
type outcome struct {
	cmd       *cobra.Command
	err       error // the command's result
	outputErr error // the first failure to write to standard output
	signaled  bool  // a signal arrived while the command ran
}

// report prints the errors to w, and returns the exit code. If a signal cut the command short, it
// reports interrupted instead, and the process must end by that signal.
func (o outcome) report(w io.Writer) (code int, interrupted bool) {
	endless := rulesOf(o.cmd).untilStopped
	interrupted = o.signaled && o.err != nil && !endless

	err := o.err
	if o.signaled {
		err = without(err, context.Canceled)
	}

	switch {
	case errors.Is(o.outputErr, syscall.EPIPE):
		// The reader has exited, as in "logbook consume | head", which needs no message. A command
		// such as "logbook cluster" may outlive its reader.
		if !endless || errors.Is(err, syscall.EPIPE) {
			code = exitFailed
		}
		err = without(err, syscall.EPIPE)
	case o.outputErr != nil && !errors.Is(err, o.outputErr):
		err = errors.Join(err, o.outputErr)
	}

	if interrupted && isTerminal(w) {
		fmt.Fprintln(w) // end the line of the ^C, a prompt or a progress bar
	}
	if err != nil {
		var hint string
		code, hint = classifyError(err)
		printError(w, err.Error(), hint)
	}
	if interrupted {
		printError(w, "interrupted before it finished", interruptAdvice(o.cmd, o.err))
	}
	return code, interrupted
}

func printError(w io.Writer, message, hint string) {
	fmt.Fprintln(w, "logbook:", strings.TrimPrefix(message, "logbook: "))
	if hint != "" {
		fmt.Fprintln(w, "  "+hint)
	}
}
