//go:build !linux

package disk

import (
	"io"
	"os"
	"syscall"
)

// Section is a stub, because sendfile is not used on this platform.
type Section struct{}

// NewSection returns nil, because sendfile is not used on this platform.
func NewSection(*os.File, int64, int64) *Section { return nil }

func (*Section) send(syscall.RawConn, int) (int, error) { return 0, nil }

func (*Section) read([]byte) (int, error) { return 0, io.EOF }

// Close does nothing.
func (*Section) Close() {}
