package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"logbook/internal/notebook/ipynb"
	"logbook/internal/notebook/nbtest"
	"logbook/internal/notebook/nbtest/expect"
)

// rerun brings one notebook and its test up to date, or leaves both as they were.
func (r *rerunner) rerun(ctx context.Context, path string) error {
	f, err := openFile(path)
	if err != nil {
		return err
	}
	hasTest, err := nbtest.HasTest(path)
	if err != nil {
		return err
	}
	hasCurrentTest := hasTest && isCurrent(path)

	var draft *nbtest.Draft
	if hasTest {
		draft = nbtest.StartDraft(ctx, path)
	}
	changes, err := r.run(ctx, path)
	needsTest := err == nil && hasTest && (len(changes) > 0 || !hasCurrentTest)
	if draft != nil {
		if needsTest {
			draft.Wait()
		}
		draft.Stop()
	}
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}

	if len(changes) > 0 {
		if err := f.save(changes); err != nil {
			return err
		}
	}
	var test nbtest.Result
	if needsTest {
		if test, err = draft.Write(ctx); err != nil {
			return errors.Join(err, f.restore())
		}
	}

	fmt.Fprintf(r.stdout, "%s: %s\n", path, describe(changes))
	for _, note := range test.Notes {
		fmt.Fprintf(r.stderr, "note: %s: %s\n", path, note)
	}
	if test.Changed {
		fmt.Fprintf(r.stdout, "wrote %s\n", test.Directory+string(filepath.Separator))
	}
	return nil
}

// A change is the new output of a cell.
type change struct {
	number  int
	outputs []ipynb.Output
}

func describe(changes []change) string {
	var numbers []string
	for _, c := range changes {
		numbers = append(numbers, fmt.Sprint(c.number))
	}

	switch len(numbers) {
	case 0:
		return "unchanged"
	case 1:
		return "cell " + numbers[0] + " changed"
	}
	return "cells " + strings.Join(numbers, ", ") + " changed"
}

// run runs a notebook's cells, and returns those whose output has changed.
func (r *rerunner) run(ctx context.Context, path string) ([]change, error) {
	// As in a test, the scratch directories start empty. Tests recognize a path that ends like this.
	scratch, err := os.MkdirTemp("", "rerun-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	lab := filepath.Join(scratch, "logbook", "lab")

	k, err := r.startKernel(ctx, filepath.Dir(path), lab)
	if err != nil {
		return nil, err
	}
	defer k.close()
	runs, err := nbtest.PlanRerun(ctx, path) // while the kernel starts
	if err != nil {
		return nil, err
	}

	start := time.Now()
	var outputs transcript
	for _, run := range runs {
		if err := r.runCell(k, path, run, &outputs); err != nil {
			return nil, fmt.Errorf("%s, cell %d: %w", path, run.Number, err)
		}
	}

	// A cell can update the display of an earlier one, so outputs are final only now.
	var changes []change
	for _, run := range runs {
		if run.Skip != "" {
			continue
		}
		again, saved, err := outputs.result(run)
		if err != nil {
			return nil, err
		}
		if !run.Saved.IsRepeatedBy(again, start, lab) {
			changes = append(changes, change{run.Number, saved})
		}
	}
	return changes, nil
}

func (r *rerunner) runCell(k kernel, path string, run nbtest.CellRun, outputs *transcript) error {
	if run.Skip != "" {
		fmt.Fprintf(r.stderr, "note: %s: cell %d is skipped: %s\n", path, run.Number, run.Skip)
	}
	// Even an empty cell is sent, so that the kernel counts cells as the notebook does.
	messages, err := k.execute(run.Code)
	if err != nil || run.Skip != "" {
		return err
	}

	outputs.add(run.Number, messages)
	again, _, err := outputs.result(run)
	if err != nil {
		return err
	}
	if err := run.Check(again); err != nil {
		return fmt.Errorf("%w\n%s", err, expect.Text(outputs.text(run.Number)))
	}
	return nil
}

// isCurrent reports whether a notebook's test is what this release would write.
func isCurrent(path string) bool {
	_, err := nbtest.Check(path)
	return err == nil
}
