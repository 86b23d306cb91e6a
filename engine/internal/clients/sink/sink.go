// Package sink writes whole records to a file or a pipe, and knows how much of them has arrived.
package sink

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"logbook/engine/internal/clients/descriptor"
)

// Records share a write up to these sizes. Linux mixes no other process's bytes into a write of
// this size to a pipe. A write that appends to a local file is atomic at any size.
const (
	pipeWriteBytes = 4 << 10
	fileWriteBytes = 64 << 10
)

// ErrNoReader means that a pipe's reader has left without taking all that was written.
var ErrNoReader = fmt.Errorf("the reader of the output has exited: %w", syscall.EPIPE)

// Writer is like a bufio.Writer, but never divides a record between two writes, so that several
// processes can append to one file. It must not be used concurrently.
type Writer struct {
	w    io.Writer
	file *os.File // set if w is a regular file
	pipe *os.File // set if w has a backlog that can be counted

	buffer     []byte
	writeBytes int
	err        error

	fsync   func() error // of file
	syncErr error

	// These count the bytes of the output.
	size    int64 // of all records, including those in the buffer
	written int64 // in successful writes
	cut     int64 // in the write that failed
	arrived int64
}

// New returns a Writer for w. If that writes to a file of any kind, f is that file, or else nil.
func New(w io.Writer, f *os.File) *Writer {
	s := &Writer{w: w, writeBytes: pipeWriteBytes}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		s.file, s.fsync, s.writeBytes = f, f.Sync, fileWriteBytes
	} else if _, err := descriptor.Unread(f); err == nil {
		s.pipe = f
	}

	s.buffer = make([]byte, 0, 2*s.writeBytes) // with room to build the record that does not fit
	return s
}

// AvailableBuffer returns an empty slice, in which to build the record for the next Write.
func (s *Writer) AvailableBuffer() []byte { return s.buffer[len(s.buffer):] }

// Write adds one record. After a failure, all writes fail.
func (s *Writer) Write(record []byte) (int, error) {
	if len(s.buffer)+len(record) > s.writeBytes {
		_ = s.Flush() // sets s.err
	}

	s.size += int64(len(record))
	if len(record) > s.writeBytes {
		s.write(record)
	} else {
		s.buffer = append(s.buffer, record...)
	}

	if s.err != nil {
		return 0, s.err
	}
	return len(record), nil
}

// Flush writes the buffered records.
func (s *Writer) Flush() error {
	s.write(s.buffer)
	s.buffer = s.buffer[:0]
	return s.err
}

func (s *Writer) write(records []byte) {
	if s.err != nil || len(records) == 0 {
		return
	}

	n, err := s.w.Write(records)
	if err == nil {
		s.written += int64(n)
		return
	}

	s.err, s.cut = err, int64(n)
	if s.file != nil && n > 0 {
		s.removeCutWrite()
	}
}

// removeCutWrite truncates the file to its last whole write, unless another process has appended
// since. If it fails, EndsInsideLine finds the remains.
func (s *Writer) removeCutWrite() {
	end, err := s.file.Seek(0, io.SeekCurrent)
	if err != nil {
		return
	}
	if info, err := s.file.Stat(); err != nil || info.Size() != end {
		return
	}

	if s.file.Truncate(end-s.cut) == nil {
		_, _ = s.file.Seek(-s.cut, io.SeekCurrent) // the shell's next command may share the position
	}
}

// IsFile reports whether the output is a regular file, which Progress fsyncs.
func (s *Writer) IsFile() bool { return s.file != nil }

// Size returns the number of bytes that were passed to Write.
func (s *Writer) Size() int64 { return s.size }

// Progress says how far the output has come.
type Progress struct {
	Arrived   int64 // the bytes that are durable in the file, or that the pipe's reader has taken
	InTransit bool  // the pipe holds more
	Abandoned bool  // the pipe has no reader
}

// Progress returns how much of the output has arrived. It errs only toward less, as it does while
// a pipe also holds the bytes of another writer.
func (s *Writer) Progress() (Progress, error) {
	if s.file != nil {
		return s.syncFile()
	}
	if s.pipe == nil || s.arrived == s.written {
		return Progress{Arrived: s.written}, nil
	}

	backlog, err := descriptor.Unread(s.pipe)
	if err != nil {
		return Progress{}, fmt.Errorf("cannot count the unread output: %w", err)
	}
	s.arrived = max(s.arrived, min(s.written, s.written+s.cut-backlog.Bytes))
	return Progress{s.arrived, s.arrived < s.written, backlog.Abandoned}, nil
}

// syncFile makes the written bytes survive a power failure, as a commit of them does.
func (s *Writer) syncFile() (Progress, error) {
	if s.syncErr == nil && s.arrived < s.written {
		err := s.fsync()
		// Some file systems have no fsync. After any other failure, a second fsync would succeed
		// although the bytes are lost.
		if err != nil && !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
			s.syncErr = fmt.Errorf("cannot fsync the output, so its last records are not committed: %w", err)
		} else {
			s.arrived = s.written
		}
	}
	return Progress{Arrived: s.arrived}, s.syncErr
}

// Another process's write can be visible in part, so an unfinished line gets this long to grow.
const (
	growthWait     = time.Second
	growthInterval = 10 * time.Millisecond
)

// EndsInsideLine reports whether the output is appended to a file whose last line has no newline.
// It returns false if the file cannot be read.
func (s *Writer) EndsInsideLine() bool {
	if appends, _ := descriptor.Appends(s.file); !appends {
		return false
	}
	f, err := descriptor.Reopen(s.file, os.O_RDONLY)
	if err != nil {
		return false
	}
	defer f.Close()

	var last [1]byte
	if _, err := f.Seek(-1, io.SeekEnd); err != nil {
		return false // the file is empty
	}
	if _, err := f.Read(last[:]); err != nil || last[0] == '\n' {
		return false
	}

	for range growthWait / growthInterval {
		time.Sleep(growthInterval)
		if n, _ := f.Read(last[:]); n > 0 {
			return false
		}
	}
	return true
}
