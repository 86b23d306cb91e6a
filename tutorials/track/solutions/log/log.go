// Package log is the reference solution for build steps 02 to 04. Step 12 adds Truncate.
package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path/filepath"
	"strings"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
	"logbook/tutorials/track/solutions/frames"
)

// Log is a log in a directory: segments, each a file of frames that is named after its first offset.
type Log struct {
	fs           vfs.FS
	dir          string
	segmentBytes int64
	segments     []*segment // in order; the last is active
	failed       error      // set by a failed change, after which the disk's contents are unknown
}

type segment struct {
	file      vfs.File
	base      int64
	positions []int64 // the byte position of each frame, followed by the end of the last
}

func (s *segment) end() int64  { return s.base + int64(len(s.positions)) - 1 }
func (s *segment) size() int64 { return s.positions[len(s.positions)-1] }

// Open opens or creates the log in dir. The log rolls to a new segment once the active one reaches segmentBytes.
func Open(fsys vfs.FS, dir string, segmentBytes int64) (*Log, error) {
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, err
	}
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	l := &Log{fs: fsys, dir: dir, segmentBytes: segmentBytes}
	for _, name := range names {
		if !strings.HasSuffix(name, ".log") {
			continue
		}
		if err := l.load(name); err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", name, err), l.Close())
		}
	}
	if len(l.segments) == 0 {
		err = l.roll(0)
	} else if err = l.recover(); err == nil {
		err = fsys.SyncDir(dir) // the previous process may have died between creating a segment and fsyncing the directory
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// load indexes a segment up to the first frame that is invalid or out of sequence.
func (l *Log) load(name string) error {
	s := &segment{positions: []int64{0}}
	if _, err := fmt.Sscanf(name, "%d.log", &s.base); err != nil {
		return err
	}
	file, err := l.fs.Open(filepath.Join(l.dir, name))
	if err != nil {
		return err
	}
	s.file = file
	if n := len(l.segments); n > 0 && l.segments[n-1].end() != s.base {
		return errors.Join(fmt.Errorf("gap in the log: the previous segment ends at offset %d", l.segments[n-1].end()), file.Close())
	}
	l.segments = append(l.segments, s)
	data, err := s.read(0, -1)
	if err != nil {
		return err
	}
	for {
		f, size, err := frames.Decode(data[s.size():])
		if err != nil || f.Offset != s.end() {
			return nil
		}
		s.positions = append(s.positions, s.size()+int64(size))
	}
}

func (s *segment) read(from, to int64) ([]byte, error) {
	if to < 0 {
		size, err := s.file.Size()
		if err != nil {
			return nil, err
		}
		to = size
	}
	b := make([]byte, to-from)
	if n, err := s.file.ReadAt(b, from); err != nil && (err != io.EOF || n < len(b)) {
		return nil, err
	}
	return b, nil
}

// recover truncates the torn tail of the last segment and makes the rest durable. It rewrites the data, because after
// a failed fsync the page cache can hold bytes that a second fsync would not write. It does so in place,
// because the power can fail here too, and the file has the only copy of the records.
func (l *Log) recover() error {
	s := l.segments[len(l.segments)-1]
	whole, err := s.read(0, s.size())
	if err == nil {
		err = s.file.Truncate(s.size())
	}
	if err == nil {
		_, err = s.file.WriteAt(whole, 0)
	}
	if err != nil {
		return err
	}
	return s.file.Sync()
}

func (l *Log) segmentPath(base int64) string {
	return filepath.Join(l.dir, fmt.Sprintf("%020d.log", base))
}

// roll creates a segment, and fsyncs the directory before any record in it is acknowledged.
func (l *Log) roll(base int64) error {
	f, err := l.fs.Create(l.segmentPath(base))
	if err != nil {
		return err
	}
	l.segments = append(l.segments, &segment{file: f, base: base, positions: []int64{0}})
	return l.fs.SyncDir(l.dir)
}

// Append stores records. They are on the disk when it returns.
func (l *Log) Append(records ...record.Record) (commitlog.Appended, error) {
	if err := l.checkWritable(); err != nil {
		return commitlog.Appended{}, err
	}
	now := time.Now().Round(0)
	base, err := l.append(now, records)
	if err != nil {
		l.failed = err
		return commitlog.Appended{}, err
	}
	return commitlog.Appended{BaseOffset: base, LastOffset: base + int64(len(records)) - 1, Timestamp: now}, nil
}

func (l *Log) checkWritable() error {
	if l.failed != nil {
		return fmt.Errorf("the log must be reopened after a failed write: %w", l.failed)
	}
	return nil
}

func (l *Log) append(now time.Time, records []record.Record) (base int64, err error) {
	s := l.segments[len(l.segments)-1]
	base = s.end()
	if s.size() >= l.segmentBytes {
		if err := l.roll(base); err != nil {
			return 0, err
		}
		s = l.segments[len(l.segments)-1]
	}
	var b []byte
	var ends []int64
	for i, r := range records {
		b = append(b, frames.Encode(frames.Frame{Offset: base + int64(i), Nanos: now.UnixNano(), Key: r.Key, Value: r.Value})...)
		ends = append(ends, s.size()+int64(len(b)))
	}
	if _, err := s.file.WriteAt(b, s.size()); err != nil {
		return 0, err
	}
	if err := s.file.Sync(); err != nil {
		return 0, err
	}
	s.positions = append(s.positions, ends...)
	return base, nil
}

// Read returns the record at an offset.
func (l *Log) Read(offset int64) (record.Record, error) {
	if offset < l.StartOffset() || offset >= l.EndOffset() {
		return record.Record{}, &commitlog.OffsetOutOfRangeError{Offset: offset, Start: l.StartOffset(), End: l.EndOffset()}
	}
	s := l.segments[0]
	for _, next := range l.segments {
		if next.base <= offset {
			s = next
		}
	}
	i := offset - s.base
	b, err := s.read(s.positions[i], s.positions[i+1])
	if err != nil {
		return record.Record{}, err
	}
	f, _, err := frames.Decode(b)
	return record.Record{Offset: f.Offset, Timestamp: time.Unix(0, f.Nanos), Key: f.Key, Value: f.Value}, err
}

// Records returns the records from an offset on.
func (l *Log) Records(from int64) iter.Seq2[record.Record, error] {
	return func(yield func(record.Record, error) bool) {
		for ; from < l.EndOffset(); from++ {
			if r, err := l.Read(from); !yield(r, err) || err != nil {
				return
			}
		}
	}
}

// StartOffset is the first offset that can be read.
func (l *Log) StartOffset() int64 { return l.segments[0].base }

// EndOffset is the offset that the next record gets.
func (l *Log) EndOffset() int64 { return l.segments[len(l.segments)-1].end() }

// Retain deletes the oldest segments as long as at least keep bytes would remain. It fsyncs the directory after each
// one, so that a crash cannot leave a gap.
func (l *Log) Retain(keep int64) error {
	if err := l.checkWritable(); err != nil {
		return err
	}

	left := int64(0)
	for _, s := range l.segments {
		left += s.size()
	}
	for len(l.segments) > 1 && left-l.segments[0].size() >= keep {
		s := l.segments[0]
		left -= s.size()
		l.segments = l.segments[1:]
		err := errors.Join(s.file.Close(), l.fs.Remove(l.segmentPath(s.base)))
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			err = l.fs.SyncDir(l.dir)
		}
		if err != nil {
			// The file may still exist, so a retry that deleted the next one would leave a gap.
			l.failed = err
			return err
		}
	}
	return nil
}

// Truncate durably removes the records from offset to the end. A crash can leave some of them, but never a gap.
func (l *Log) Truncate(offset int64) error {
	if start, end := l.StartOffset(), l.EndOffset(); offset < start || offset > end {
		return &commitlog.OffsetOutOfRangeError{Offset: offset, Start: start, End: end}
	}
	if l.failed == nil {
		l.failed = l.truncate(offset)
	}
	return l.failed
}

// truncate deletes whole segments, newest first, and then shortens the one that contains offset.
func (l *Log) truncate(offset int64) error {
	last := l.segments[len(l.segments)-1]
	for ; last.base > offset; last = l.segments[len(l.segments)-1] {
		l.segments = l.segments[:len(l.segments)-1]
		if err := errors.Join(last.file.Close(), l.fs.Remove(l.segmentPath(last.base)), l.fs.SyncDir(l.dir)); err != nil {
			return err
		}
	}
	last.positions = last.positions[:offset-last.base+1]
	if err := last.file.Truncate(last.size()); err != nil {
		return err
	}
	return last.file.Sync()
}

// Close closes the log's files.
func (l *Log) Close() error {
	var all []error
	for _, s := range l.segments {
		all = append(all, s.file.Close())
	}
	return errors.Join(all...)
}
