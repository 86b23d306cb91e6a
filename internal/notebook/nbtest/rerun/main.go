// Rerun runs notebooks in the kernel, saves the outputs that have changed, and regenerates the
// tests that exist. notebooks/kernel/rerun.py starts it for make rerun, in the checkout:
//
//	rerun NOTEBOOK|DIR|DIR/...
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"logbook/internal/notebook/nbtest"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: rerun NOTEBOOK|DIR|DIR/...")
		os.Exit(2)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	r := &rerunner{startKernel: startSession, stdout: os.Stdout, stderr: os.Stderr}
	err := r.rerunAll(ctx, os.Args[1])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// A rerunner runs notebooks again, each in a new kernel.
type rerunner struct {
	// startKernel starts a kernel in dir, with its scratch directories in lab.
	startKernel    func(ctx context.Context, dir, lab string) (kernel, error)
	stdout, stderr io.Writer
}

// A kernel runs the cells of one notebook.
type kernel interface {
	// execute runs a cell, and returns the messages that it published.
	execute(code string) ([]message, error)
	// close shuts the kernel down, with the processes that its cells started.
	close()
}

// rerunAll goes on after a notebook has failed, but not after an interrupt.
func (r *rerunner) rerunAll(ctx context.Context, pattern string) error {
	paths, err := nbtest.Find(pattern)
	if err != nil {
		return err
	}

	tried, failed := 0, 0
	for _, path := range paths {
		err := r.rerun(ctx, path)
		switch {
		case err != nil && ctx.Err() != nil:
			return fmt.Errorf("interrupted; %s and its test are as they were", path)
		case path != pattern && errors.Is(err, nbtest.ErrNoCode):
			fmt.Fprintf(r.stderr, "skipped: %v\n", err)
			continue
		case err != nil:
			fmt.Fprintln(r.stderr, err)
			failed++
		}
		tried++
	}

	switch {
	case tried == 0:
		return fmt.Errorf("%s has no GoNB notebook with code; name a notebook, its folder, "+
			"or FOLDER/... for all below FOLDER", pattern)
	case failed > 0:
		return fmt.Errorf("%d of %d notebooks failed; those and their tests are as they were", failed, tried)
	}
	return nil
}
