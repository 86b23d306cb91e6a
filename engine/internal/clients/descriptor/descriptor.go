// Package descriptor asks the kernel about an open file: what a pipe's reader has yet to take, and
// how a file was opened. It supports Linux and macOS, and elsewhere returns errors.ErrUnsupported.
package descriptor

import (
	"math"
	"os"
)

// Backlog is the state of a pipe, as its writer sees it.
type Backlog struct {
	Bytes     int64 // at least as many as were written and not read
	Abandoned bool  // the reader has closed its end
}

// discarded is the Backlog of a pipe whose contents the kernel dropped when the reader left.
var discarded = Backlog{Bytes: math.MaxInt64, Abandoned: true}

// Unread returns the backlog at the writing end of a pipe or a FIFO, or on Linux of a socket.
func Unread(f *os.File) (Backlog, error) { return withNumber(f, unread) }

// Reopen opens the file that f refers to, with other flags.
func Reopen(f *os.File, flag int) (*os.File, error) {
	path, err := withNumber(f, pathOf)
	if err != nil {
		return nil, err
	}
	return os.OpenFile(path, flag, 0)
}

// Appends reports whether f was opened for appending, as by the shell's >>.
func Appends(f *os.File) (bool, error) { return withNumber(f, appends) }

// withNumber calls ask with the descriptor of f. Unlike f.Fd, it leaves the blocking mode alone.
func withNumber[T any](f *os.File, ask func(fd int) (T, error)) (answer T, err error) {
	raw, err := f.SyscallConn()
	if err != nil {
		return answer, err
	}

	if closed := raw.Control(func(fd uintptr) { answer, err = ask(int(fd)) }); closed != nil {
		return answer, closed
	}
	return answer, err
}
