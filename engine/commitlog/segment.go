package commitlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"

	"logbook/engine/internal/fault"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// segment is one log file and its index. Log.writeMu guards size, end and allocated, which are constant once the
// segment is closed. The invariants hold when those of Log do.
type segment struct {
	base int64
	path string // path of the .log file
	file vfs.File
	// size is the number of bytes of data.
	// Invariant: size <= allocated, and they are equal in a closed segment.
	size      int64
	end       int64 // offset after the last frame
	allocated int64 // file size, including preallocated zeros
	zeroedEnd int64 // end of the file region that was filled with zeros to allocate its disk blocks in advance

	transactional bool // true if the log's checkpoint file says that this segment may contain transactional batches

	createdHere bool         // created by this process, which verified every frame before writing it
	verifiedEnd atomic.Int64 // this process has read and verified the frames below this position

	mu sync.RWMutex
	// index is loaded lazily for a closed segment.
	// Invariant: the active segment has one, and a loaded index covers exactly size bytes.
	index        *index
	arrivalKnown bool // the first batch was indexed when it was appended, and not by recovery
}

const (
	logSuffix   = ".log"
	indexSuffix = ".index"
)

// SegmentName is the file name of the segment that starts at an offset, without suffix.
func SegmentName(base int64) string { return fmt.Sprintf("%020d", base) }

func segmentPath(dir string, base int64) string {
	return filepath.Join(dir, SegmentName(base)+logSuffix)
}

func (s *segment) indexPath() string {
	return s.path[:len(s.path)-len(logSuffix)] + indexSuffix
}

// createSegment creates an empty segment, reusing an all-zero file left by a crash. It fsyncs the
// directory, because an fsync of the file does not make its name durable: a power failure could
// otherwise take the file, with every record acknowledged in it.
func (l *Log) createSegment(base int64) (*segment, error) {
	s := &segment{base: base, end: base, path: segmentPath(l.dir, base), index: l.newIndex(base), createdHere: true}
	f, err := l.fs.Create(s.path)
	if errors.Is(err, fs.ErrExist) {
		if f, err = reuseEmpty(l.fs, s.path); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, err
	}
	s.file = f
	if err := l.fs.SyncDir(l.dir); err != nil {
		f.Close()
		return nil, err
	}
	return s, nil
}

func (l *Log) newIndex(base int64) *index { return newIndex(l.id, base, l.opt.IndexBytes, l.opt.Now) }

func (l *Log) loadIndex(s *segment, size int64) (*index, error) {
	x, err := loadIndex(l.fs, s.indexPath(), l.id, s.base, size, l.opt.IndexBytes, l.opt.Now)
	if err == nil && x.legacy && (l.adopted || s.transactional) {
		return nil, errors.New("the index file has an old format that does not list transactions, so it must be rebuilt")
	}
	return x, err
}

func reuseEmpty(fsys vfs.FS, path string) (vfs.File, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err == nil {
		var used int64
		if used, err = lastNonZero(f, 0, size); err == nil && used > 0 {
			err = &CorruptionError{File: path, Position: 0, Offset: -1, Remedy: remedyRepair(filepath.Dir(path)),
				Reason: "cannot create the segment: the file already contains data"}
		}
	}
	if err == nil {
		err = f.Truncate(0)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// preallocationStep is the amount by which the active segment's file is extended at a time.
const preallocationStep = 16 << 20

func (s *segment) write(data []byte, frames []frameRef, preallocate int64) error {
	if need := s.size + int64(len(data)); need > s.allocated {
		// Extend the file in advance, so that each fsync need not update the file size (about a third of its cost). Do so in
		// steps, because the unused space takes room on a file system without sparse files, and in a plain copy of the file.
		size := max(need, min(preallocate, s.size+preallocationStep))
		if err := s.file.Truncate(size); err != nil {
			return err
		}
		s.allocated = size
	}
	if _, err := s.file.WriteAt(data, s.size); err != nil {
		return err
	}
	s.size += int64(len(data))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.arrivalKnown = s.arrivalKnown || s.index.covered == 0
	for _, r := range frames {
		s.index.add(r.base, r.next, r.size, r.timestamp)
		if r.txn != nil {
			r.txn.offset = r.base
			s.index.addTxnEvent(*r.txn)
		}
	}
	s.end = s.index.next
	return nil
}

func (s *segment) seal() error {
	if s.allocated != s.size {
		if err := s.file.Truncate(s.size); err != nil {
			return err
		}
		s.allocated = s.size
	}
	return s.file.Sync()
}

// withIndex calls fn with the segment's index, loading or rebuilding it if necessary. size is the readable size of the
// segment.
func (s *segment) withIndex(l *Log, size int64, fn func(*index)) error {
	s.mu.RLock()
	if s.index != nil {
		fn(s.index)
		s.mu.RUnlock()
		return nil
	}
	s.mu.RUnlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index == nil {
		x, err := l.loadIndex(s, size)
		if err != nil || x.covered != size {
			l.opt.Logger.Info("rebuilding index", "segment", s.path, "reason", err)
			x = l.newIndex(s.base)
			if _, err := l.extendIndex(s, x, size); err != nil {
				return err
			}
			l.saveIndex(s, x)
		}
		s.index = x
	}
	fn(s.index)
	return nil
}

// walkFrames calls visit with each frame in the byte range [from, to) and checks that offsets continue from
// nextOffset. It returns the position and offset at which it stopped, and any error from the scan or from visit.
func (l *Log) walkFrames(
	s *segment, from, to, nextOffset int64, visit func(record.Frame) error,
) (at, next int64, err error) {
	var sc scanner
	sc.reset(s.file, l.format, from, to)
	for {
		at := sc.pos
		frame, err := sc.next()
		if err == io.EOF {
			return at, nextOffset, nil
		}
		if err == nil {
			err = l.checkFrame(frame, nextOffset)
		}
		if err == nil {
			err = visit(*frame)
		}
		if err != nil {
			return at, nextOffset, l.wrapScanError(s.path, at, nextOffset, err)
		}
		nextOffset = frame.NextOffset()
	}
}

// extendIndex indexes the segment's frames that are not indexed yet, up to the byte position size. It returns the
// position at which it stopped and the error that stopped it, if any.
func (l *Log) extendIndex(s *segment, x *index, size int64) (int64, error) {
	at, _, err := l.walkFrames(s, x.covered, size, x.next, func(f record.Frame) error {
		x.addFrame(&f, len(f.Bytes))
		return nil
	})
	return at, err
}

// wrapScanError converts invalid data to a *CorruptionError. It only adds context to an I/O error, and to the error for
// an intact batch whose codec is not linked into the program.
func (l *Log) wrapScanError(path string, at, offset int64, err error) error {
	if _, ok := errors.AsType[*CorruptionError](err); ok {
		return err
	}
	var reason string
	switch {
	case fault.Is[*record.FrameError](err) && !errors.Is(err, record.ErrUnsupported):
		reason = "invalid frame"
	case fault.Is[*sequenceError](err):
		reason = "frame out of sequence"
	case errors.Is(err, io.ErrUnexpectedEOF):
		reason = "the file is truncated"
	default:
		return fmt.Errorf("commitlog: reading %s at byte %d: %w", path, at, err)
	}
	return &CorruptionError{File: path, Position: at, Offset: offset, Reason: reason, Err: err,
		Remedy: remedyRepair(filepath.Dir(path))}
}

// sequenceError means that a valid frame has an unexpected offset or leader epoch.
type sequenceError struct{ what string }

func (e *sequenceError) Error() string { return e.what }

// checkFrame validates the fields that no checksum covers: the base offset and the leader epoch.
//
// Offsets must be contiguous, except that a compacted log may have gaps if Apache Kafka wrote it or its format has no
// batches. When Logbook compacts batches, it leaves no gaps between them.
func (l *Log) checkFrame(f *record.Frame, expected int64) error {
	if f.BaseOffset != expected {
		if f.BaseOffset < expected || (f.Version == 2 && !l.adopted) || !l.compacted.Load() {
			return &sequenceError{fmt.Sprintf("base offset is %d, expected %d", f.BaseOffset, expected)}
		}
	}
	// Skip the leader epoch check for a log that Apache Kafka wrote, because its epochs may go backwards.
	if f.Version == 2 && !l.adopted {
		if want := l.epochAt(f.BaseOffset); f.LeaderEpoch != want {
			return &sequenceError{fmt.Sprintf("leader epoch is %d, expected %d", f.LeaderEpoch, want)}
		}
	}
	return nil
}

// lastNonZero returns the position after the last non-zero byte in the range [from, to), or the start of the range if
// it is all zeros. It skips holes, such as preallocated space.
func lastNonZero(f vfs.File, from, to int64) (int64, error) {
	var buf []byte
	last := from
	for at := from; at < to; {
		written, err := f.NextData(at)
		if err != nil {
			return last, err
		}
		if at = max(at, written); at >= to {
			break
		}
		if buf == nil {
			buf = make([]byte, min(scanWindow, to-at))
		}
		n, err := f.ReadAt(buf[:min(int64(len(buf)), to-at)], at)
		if n == 0 && err != nil {
			if err == io.EOF {
				break
			}
			return last, err
		}
		if end := trimZeros(buf[:n]); end > 0 {
			last = at + int64(end)
		}
		at += int64(n)
	}
	return last, nil
}

// trimZeros returns the length of b without trailing zeros. It compares whole blocks, because a preallocated tail can
// be many megabytes.
func trimZeros(b []byte) int {
	n := len(b)
	for n >= len(zeros) && string(b[n-len(zeros):n]) == zeros {
		n -= len(zeros)
	}
	for n > 0 && b[n-1] == 0 {
		n--
	}
	return n
}

var zeros = string(make([]byte, 1024))
