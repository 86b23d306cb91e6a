//go:build !unix

package vfs

import (
	"errors"
	"io"
	"os"
)

func lockFile(f *os.File) (io.Closer, error) {
	return nil, &os.PathError{Op: "lock", Path: f.Name(), Err: errors.ErrUnsupported}
}
