package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"
)

// untilStopped is the annotation that runUntilStopped sets.
const untilStopped = "until-stopped"

// runUntilStopped declares that a signal is the normal end of cmd. Any other command fails if a
// signal cuts it short. If that depends on its flags or input, a command may call this as it runs.
func runUntilStopped(cmd *cobra.Command) *cobra.Command {
	cmd.Annotations = map[string]string{untilStopped: "true"}
	return cmd
}

func runsUntilStopped(cmd *cobra.Command) bool { return cmd.Annotations[untilStopped] != "" }

// unfinishedError adds to an error what the user must know if a signal caused it.
type unfinishedError struct {
	error
	advice string
}

func (e unfinishedError) Unwrap() error { return e.error }

const (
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

	for c := cmd; c != nil; c = c.Parent() {
		switch c.Name() {
		case "copy", "import":
			return copyAdvice
		case "check", "sim", "doctor", "judge":
			return "there is no verdict"
		case "list", "describe", "status", "consume", "bench", "health",
			"inspect", "repair", "notebook", "lessons":
			return ""
		}
	}
	return requestAdvice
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

// interruptibly returns the result of f, or the error of ctx as soon as that is done. It is for
// work that cannot be canceled and needs no clean-up. An abandoned call ends with the process.
func interruptibly[T any](ctx context.Context, f func() (T, error)) (T, error) {
	var result, none T
	if err := ctx.Err(); err != nil {
		return none, err
	}

	done := make(chan error, 1)
	go func() {
		var err error
		result, err = f()
		done <- err
	}()

	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
