package main

import (
	"errors"

	"github.com/spf13/cobra"
)

// unfinishedError adds to an error what the user must know if a signal caused it.
type unfinishedError struct {
	error
	advice string
}

func (e unfinishedError) Unwrap() error { return e.error }

// What an interrupt leaves behind.
const (
	noVerdict     = "there is no verdict"
	requestAdvice = "a request that was already sent may still take effect, " +
		"so check before you repeat it"
	copyAdvice = "the target may lack records and committed offsets; " +
		"run the same command again to resume the copy, before any client writes to the target"
)

// interruptAdvice says what an interrupt has left behind, or returns "" if cmd changes nothing.
func interruptAdvice(cmd *cobra.Command, err error) string {
	if e, ok := errors.AsType[unfinishedError](err); ok {
		return e.advice
	}
	if dryRun, _ := cmd.Flags().GetBool("dry-run"); dryRun {
		return ""
	}
	return rulesOf(cmd).onInterrupt
}

// without returns the parts of err that do not match target, or nil if there are none.
func without(err, target error) error {
	if !errors.Is(err, target) {
		return err
	}

	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return without(errors.Unwrap(err), target)
	}

	var rest []error
	for _, part := range joined.Unwrap() {
		rest = append(rest, without(part, target))
	}
	return errors.Join(rest...)
}
