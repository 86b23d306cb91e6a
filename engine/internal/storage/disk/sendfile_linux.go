package disk

import (
	"errors"
	"io"
	"os"
	"sync/atomic"
	"syscall"
)

// Section is a byte range of a file for use with sendfile. It must be closed.
type Section struct {
	fd       int
	at, left int64
}

// openSections counts the file ranges that are open for sendfile, each of which holds a descriptor.
var openSections atomic.Int32

const maxSections = 128

// NewSection returns a byte range of f for sendfile, backed by a duplicate of f's descriptor, or nil if too many are
// open.
func NewSection(f *os.File, at, size int64) *Section {
	if openSections.Add(1) > maxSections {
		openSections.Add(-1)
		return nil
	}
	conn, err := f.SyscallConn()
	fd := -1
	if err == nil {
		err = conn.Control(func(of uintptr) {
			if n, _, errno := syscall.Syscall(syscall.SYS_FCNTL, of, syscall.F_DUPFD_CLOEXEC, 0); errno == 0 {
				fd = int(n)
			}
		})
	}
	if err != nil || fd < 0 {
		openSections.Add(-1)
		return nil
	}
	return &Section{fd: fd, at: at, left: size}
}

func (s *Section) send(to syscall.RawConn, maxBytes int) (n int, err error) {
	if s.left == 0 {
		return 0, nil
	}
	var serr error
	err = to.Write(func(out uintptr) bool {
		for {
			n, serr = syscall.Sendfile(int(out), s.fd, &s.at, int(min(int64(maxBytes), s.left)))
			if serr != syscall.EINTR {
				return serr != syscall.EAGAIN // on EAGAIN, retry when the socket is writable
			}
		}
	})
	n = max(n, 0)
	s.left -= int64(n)
	switch {
	case err != nil:
		return n, err
	case errors.Is(serr, syscall.EINVAL), errors.Is(serr, syscall.ENOSYS), errors.Is(serr, syscall.EIO):
		return n, nil
	case serr != nil:
		return n, os.NewSyscallError("sendfile", serr)
	}
	return n, nil
}

func (s *Section) read(b []byte) (int, error) {
	b = b[:min(int64(len(b)), s.left)]
	for len(b) > 0 {
		n, err := syscall.Pread(s.fd, b, s.at)
		switch {
		case err == syscall.EINTR:
			continue
		case err != nil:
			return 0, os.NewSyscallError("pread", err)
		case n == 0:
			return 0, io.ErrUnexpectedEOF
		}
		s.at += int64(n)
		s.left -= int64(n)
		return n, nil
	}
	return 0, io.EOF
}

// Close releases the descriptor.
func (s *Section) Close() {
	_ = syscall.Close(s.fd) // the descriptor was only read from, so a close error loses nothing
	openSections.Add(-1)
}
