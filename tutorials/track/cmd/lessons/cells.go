package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"

	"logbook/internal/interrupt"
	"logbook/tutorials/track"
)

// runCells has weave run the reader's Markdown copy of a lesson, up to the cell if one is given.
func runCells(ctx context.Context, root, number string, cell []string) error {
	if _, err := updateCopies(os.Stderr, root); err != nil {
		return err
	}
	lessons, err := track.Lessons(root)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(lessons, func(l track.Lesson) bool { return l.Number == number && l.Page != "" })
	if i < 0 {
		return fmt.Errorf("there is no lesson %q; make lessons lists their numbers", number)
	}
	file := track.TextFile(path.Base(path.Dir(lessons[i].Page)))

	weave := filepath.Join(root, ".build", "bin", "weave")
	for _, args := range [][]string{{"go", "build", "-o", weave, "./tutorials/weave"}, append([]string{weave, "-try", file}, cell...)} {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Dir, cmd.Stdout, cmd.Stderr = root, os.Stdout, os.Stdout
		if interrupt.RunGroup(cmd) != nil {
			return fmt.Errorf("the cells of %s failed; to restore that file: make reset N=lessons/%s", file, number)
		}
	}
	fmt.Printf("\nThese cells are in %s, where you can change them.\n", file)
	return nil
}
