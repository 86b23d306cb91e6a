package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
)

// leaveForeignWorkspace makes the go command ignore an enclosing go.work that omits the checkout.
// It does for "logbook lessons" what tools/foreign-workspace does for make, without a shell.
func leaveForeignWorkspace(ctx context.Context, root string) error {
	if _, err := os.Stat(filepath.Join(root, "go.work")); err == nil {
		return nil
	}

	find := exec.CommandContext(ctx, "go", "list", "-find", "./tutorials/track")
	find.Dir = root
	if err := find.Run(); err != nil {
		return os.Setenv("GOWORK", "off")
	}
	return nil
}
