//go:build !unix

package session

import (
	"context"
	"errors"
	"os/exec"
)

// runInGroup fails, since the kernel runs only on Linux and macOS.
func runInGroup(context.Context, *exec.Cmd) error { return errors.ErrUnsupported }
