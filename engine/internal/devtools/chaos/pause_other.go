//go:build !unix

package main

import (
	"errors"
	"os"
)

// pause is not supported on this platform.
func pause(*os.Process) error  { return errors.ErrUnsupported }
func resume(*os.Process) error { return nil }
