// Package liveinput reads input that cannot be read twice: a pipe, a FIFO or a terminal.
package liveinput

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"logbook/engine/internal/clients/descriptor"
	"logbook/engine/internal/clients/fileimport"
)

// SignalDelay is the longest wait for a signal at the end of a pipe. Ctrl-C also kills the writer,
// perhaps in the middle of a row, and the end of the pipe can be noticed before the signal.
const SignalDelay = 250 * time.Millisecond

// Reader reads until its input ends or its context is done, when it returns
// fileimport.ErrInterrupted. It closes a pipe at its end, because a FIFO that stayed open would
// accept the next writer's data, and discard it.
type Reader struct {
	ctx    context.Context
	opened time.Time
	err    error // is repeated, since another read of a terminal would wait for another Ctrl-D

	// An abandoned read still uses these.
	in     io.Reader
	buffer [64 << 10]byte
}

// NewReader returns a Reader for in.
func NewReader(ctx context.Context, in io.Reader) *Reader {
	return &Reader{ctx: ctx, in: in, opened: time.Now()}
}

func (r *Reader) Read(b []byte) (int, error) {
	if r.err == nil && r.ctx.Err() != nil {
		r.err = fileimport.ErrInterrupted
	}
	if r.err != nil {
		return 0, r.err
	}

	var n int
	done := make(chan error, 1)
	go func() {
		var err error
		n, err = r.read(r.buffer[:min(len(b), len(r.buffer))])
		done <- err
	}()

	select {
	case r.err = <-done:
		return copy(b, r.buffer[:n]), r.err
	case <-r.ctx.Done():
		r.err = fileimport.ErrInterrupted
		return 0, r.err
	}
}

// read reads from the input, and cannot be interrupted.
func (r *Reader) read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	if errors.Is(err, os.ErrClosed) { // standard input was named twice
		err = io.EOF
	}
	if err != io.EOF {
		return n, err
	}

	if f, ok := r.in.(*os.File); ok && isPipe(f) {
		rest, err := closePipe(f)
		if err != nil {
			return 0, err
		}
		if rest != nil {
			r.in = rest
			return r.read(b)
		}
	}

	time.Sleep(min(SignalDelay, time.Since(r.opened))) // a short input hardly waits
	return n, io.EOF
}

// closePipe closes a pipe that has ended. If a writer has slipped into a FIFO since, it returns
// the FIFO, opened again.
func closePipe(f *os.File) (rest *os.File, err error) {
	// A FIFO keeps its contents while any end is open. Without a reader, it accepts no more.
	keeper, err := descriptor.Reopen(f, os.O_WRONLY)
	_ = f.Close()
	if err != nil {
		return nil, nil // no other writer can open an unnamed pipe either
	}
	defer keeper.Close()

	if backlog, err := descriptor.Unread(keeper); err != nil || backlog.Bytes == 0 {
		return nil, err
	}
	return descriptor.Reopen(keeper, os.O_RDONLY)
}

func isPipe(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}

// IsNamedBy reports whether stdin is a pipe, and path is a name for it. Such a path must not be
// opened: that can wait for another writer, and a second descriptor keeps a FIFO open after its end.
func IsNamedBy(stdin io.Reader, path string) bool {
	f, ok := stdin.(*os.File)
	if !ok || !isPipe(f) {
		return false
	}
	if path == "/dev/stdin" || path == "/dev/fd/0" { // on macOS, these are no symbolic links
		return true
	}

	opened, _ := f.Stat()
	named, err := os.Stat(path)
	return err == nil && os.SameFile(opened, named)
}
