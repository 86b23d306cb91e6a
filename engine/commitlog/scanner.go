package commitlog

import (
	"errors"
	"io"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// scanWindow is the default read size: large enough to amortize the system call, and small enough that the data is
// still in the CPU cache for the checksum.
const scanWindow = 256 << 10

// scanner reads frames one after another from a range of a file.
type scanner struct {
	file   vfs.File
	format record.Format
	pos    int64 // position in the file of buf[lo]
	limit  int64 // position in the file at which scanning stops
	buf    []byte
	lo, hi int             // the part of buf that holds unread bytes
	it     record.Iterator // iterates over the most recently returned frame
	window int             // bytes to read at a time; 0 selects the default, scanWindow

	// copyMapped, if set, copies data from an mmap of the file, at half the cost of a read system call. Fetch requests do
	// not use it, because mapped pages would inflate the broker's resident memory.
	copyMapped func([]byte)
	copyDst    []byte // destination buffer for a copy from the mmapped file
}

// enableMappedReads makes the scanner copy from an mmap when the data is in the page cache.
func (s *scanner) enableMappedReads() {
	s.copyMapped = func(b []byte) { copy(s.copyDst, b) }
}

func (s *scanner) readAt(b []byte, from int64) (int, error) {
	if s.copyMapped != nil {
		s.copyDst = b
		if vfs.View(s.file, from, from+int64(len(b)), s.copyMapped) {
			return len(b), nil
		}
	}
	return s.file.ReadAt(b, from)
}

// reset points the scanner at [pos, limit) of a file. Its buffer is reused.
func (s *scanner) reset(f vfs.File, format record.Format, pos, limit int64) {
	s.file, s.format, s.pos, s.limit, s.lo, s.hi = f, format, pos, limit, 0, 0
}

// next returns the frame at pos and advances. The frame is valid until the next call. It returns io.EOF at limit, a
// *record.FrameError for invalid data (without advancing), or an I/O error.
func (s *scanner) next() (*record.Frame, error) {
	for {
		window := s.buf[s.lo:s.hi]
		frame, err := s.it.Parse(s.format, window)
		if err == nil {
			s.lo += len(frame.Bytes)
			s.pos += int64(len(frame.Bytes))
			return frame, nil
		}
		if len(window) == 0 && s.pos >= s.limit {
			return nil, io.EOF
		}
		need, size := s.format.FrameSize(window)
		if need > len(window) && int64(need) > s.limit-s.pos {
			need = int(min(s.limit-s.pos, 64)) // the batch is cut off, so read just its header in order to report what is wrong
		}
		if need > len(window) && (size == nil || size == record.ErrIncomplete) {
			if err := s.fill(need); err != nil {
				return nil, err
			}
		} else {
			return nil, err
		}
	}
}

func (s *scanner) hasBufferedFrame() bool {
	window := s.buf[s.lo:s.hi]
	need, err := s.format.FrameSize(window)
	return err == nil && need <= len(window)
}

// fill reads until the buffer holds at least minBytes of unread data. minBytes never exceeds the rest of the scanned
// range, which bounds the allocation.
func (s *scanner) fill(minBytes int) error {
	if cap(s.buf)-s.lo < minBytes || s.lo == s.hi {
		have := copy(s.buf[:cap(s.buf)], s.buf[s.lo:s.hi])
		s.lo, s.hi = 0, have
		if cap(s.buf) < minBytes || s.buf == nil {
			window := scanWindow
			if s.window > 0 {
				window = s.window
			}
			size := max(minBytes, int(min(int64(window), s.limit-s.pos)))
			s.buf = append(buffers.Take(size), s.buf[:have]...)
		}
	}
	s.buf = s.buf[:cap(s.buf)]
	from := s.pos + int64(s.hi-s.lo)
	room := s.buf[s.hi:]
	if maxBytes := int64(max(s.window, minBytes)); s.window > 0 && int64(len(room)) > maxBytes {
		room = room[:maxBytes] // limit the read to the requested size, even if the pooled buffer has more room
	}
	if left := s.limit - from; int64(len(room)) > left {
		room = room[:left]
	}
	n, err := s.readAt(room, from)
	s.hi += n
	s.buf = s.buf[:s.hi]
	if s.hi-s.lo >= minBytes {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF // the file is shorter than the range
	}
	return err
}
