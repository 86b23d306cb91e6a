package foreign

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sort"
	"strconv"
	"strings"
	"time"

	"logbook/engine/record"
)

// log is a read-only partition log written by PyStream (record format 0) or kafka-lite (record format 1).
type log struct {
	format record.Format
	files  []*segment
	end    int64 // the offset after the last record
	tail   *Tail
}

// segment is a log file with a sparse in-memory index.
type segment struct {
	*os.File
	name  string
	size  int64 // file size, excluding a partially written last record
	first int64 // offset of its first record
	index []indexEntry
}

// indexEntry maps an offset to a file position.
type indexEntry struct{ offset, position int64 }

// indexInterval is the number of bytes between index entries.
const indexInterval = 64 << 10

// openLog scans a log's files and checks that frames are complete and offsets are consecutive.
func openLog(version record.Version, names []string) (*log, error) {
	format, err := record.ByVersion(version)
	if err != nil {
		return nil, err
	}
	l := &log{format: format}
	for i, name := range names {
		f, err := os.Open(name)
		if err != nil {
			return nil, errors.Join(&LayoutError{Path: name, Reason: err.Error()}, l.close())
		}
		l.files = append(l.files, &segment{File: f, name: name, first: l.end})
		if err := l.scan(l.files[i], i == len(names)-1); err != nil {
			return nil, errors.Join(err, l.close())
		}
	}
	return l, nil
}

func (l *log) close() error {
	var errs []error
	for _, f := range l.files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}

func (l *log) size() int64 {
	n := int64(0)
	for _, f := range l.files {
		n += f.size
	}
	return n
}

// scan validates and indexes a segment.
func (l *log) scan(f *segment, last bool) error {
	if number, ok := strings.CutSuffix(filepath.Base(f.name), ".log"); ok && l.format.Version() == 1 {
		first, err := strconv.ParseInt(number, 10, 64)
		switch {
		case err != nil || len(l.files) > 1 && first != l.end:
			return &DamagedError{File: f.name, Offset: l.end,
				Err: fmt.Errorf("the segment does not start at offset %d, where the previous one ends; "+
					"if a segment between them was moved, renamed or compressed, undo that", l.end)}
		case len(l.files) == 1:
			l.end, f.first = first, first // the log starts at its oldest segment, because retention may have deleted earlier ones
		}
	}
	info, err := f.Stat()
	if err != nil {
		return &LayoutError{Path: f.name, Reason: err.Error()}
	}
	frames := frameReader{format: l.format, in: f, size: info.Size()}
	indexed := int64(-indexInterval)
	for {
		at := frames.at
		frame, err := frames.next()
		switch {
		case err == io.EOF:
			f.size = at
			return nil
		case errors.Is(err, record.ErrIncomplete) && last && l.format.Version() == 1:
			if later, err := frames.findFrame(l.end + 1); err != nil || later >= 0 {
				return &DamagedError{
					File: f.name, Position: at, Offset: l.end,
					Err: errors.Join(fmt.Errorf("the record length runs past the end of the file, but an intact record follows at position %d", later), err),
				}
			}
			f.size = at
			l.tail = &Tail{File: f.name, Position: at, Bytes: info.Size() - at}
			return nil
		case err == nil && frame.BaseOffset != l.end:
			err = fmt.Errorf("offsets are not consecutive: found offset %d", frame.BaseOffset)
		}
		if err != nil {
			return &DamagedError{File: f.name, Position: at, Offset: l.end, Err: err}
		}
		if at-indexed >= indexInterval {
			f.index = append(f.index, indexEntry{l.end, at})
			indexed = at
		}
		l.end++
	}
}

func (l *log) bounds() (start, end int64) {
	if len(l.files) == 0 {
		return 0, 0
	}
	return l.files[0].first, l.end
}

func (l *log) tornTail() *Tail { return l.tail }

// read implements partitionLog. It assumes consecutive offsets, which openLog has verified.
func (l *log) read(offset int64, maxBytes int) ([]record.Record, int64, error) {
	records, err := l.records(offset, maxBytes)
	return records, offset + int64(len(records)), err
}

func (l *log) records(offset int64, maxBytes int) ([]record.Record, error) {
	if len(l.files) == 0 {
		return nil, nil
	}

	i := sort.Search(len(l.files), func(i int) bool { return l.files[i].first > offset }) - 1
	var out []record.Record
	for left := maxBytes; i < len(l.files); i++ {
		f := l.files[i]
		frames := frameReader{format: l.format, in: f, size: f.size}
		if j := sort.Search(len(f.index), func(j int) bool { return f.index[j].offset > offset }) - 1; j >= 0 {
			frames.at = f.index[j].position
		}
		for {
			at := frames.at
			frame, err := frames.next()
			if err == io.EOF {
				break
			}
			if err != nil {
				return nil, &DamagedError{File: f.name, Position: at, Offset: offset, Err: err}
			}
			if frame.BaseOffset < offset {
				continue
			}
			if len(out) > 0 && len(frame.Bytes) > left {
				return out, nil
			}
			left -= len(frame.Bytes)
			records, err := frame.Records()
			if err != nil {
				return nil, &DamagedError{File: f.name, Position: at, Offset: offset, Err: err}
			}
			out = append(out, records...)
		}
	}
	return out, nil
}

// offsetAt returns the offset of the first record at or after t, or the log end offset if there is none.
func (l *log) offsetAt(t time.Time) (int64, error) {
	for offset, end := l.bounds(); offset < end; {
		records, err := l.records(offset, 1<<20)
		if err != nil || len(records) == 0 {
			return l.end, err
		}
		for _, r := range records {
			if !r.Timestamp.Before(t) {
				return r.Offset, nil
			}
		}
		offset = records[len(records)-1].Offset + 1
	}
	return l.end, nil
}

// firstDifference compares two logs and returns the position of the first differing byte, or -1 if shorterLog is a
// prefix of l.
func (l *log) firstDifference(shorterLog *log) (int64, error) {
	a, b := make([]byte, 64<<10), make([]byte, 64<<10)
	for at, size := int64(0), shorterLog.files[0].size; at < size; {
		n := min(int64(len(a)), size-at)
		if _, err := l.files[0].ReadAt(a[:n], at); err != nil {
			return at, err
		}
		if _, err := shorterLog.files[0].ReadAt(b[:n], at); err != nil {
			return at, err
		}
		if !bytes.Equal(a[:n], b[:n]) {
			for i := range n {
				if a[i] != b[i] {
					return at + i, nil
				}
			}
		}
		at += n
	}
	return -1, nil
}

// frameReader reads frames (encoded records) from a file sequentially. A frame's bytes are valid until the next read.
type frameReader struct {
	format record.Format
	in     io.ReaderAt
	size   int64 // file size
	at     int64
	buf    []byte // read-ahead buffer
	from   int64  // file position of buf[0]
}

// readAhead is the read buffer size.
const readAhead = 256 << 10

// next returns the next frame, or io.EOF after the last. For a frame that extends past the end of the file it returns
// record.ErrIncomplete, without allocating the claimed length.
func (r *frameReader) next() (record.Frame, error) {
	if r.at >= r.size {
		return record.Frame{}, io.EOF
	}
	need := int64(4)
	for {
		if r.at+need > r.size {
			return record.Frame{}, fmt.Errorf("the frame needs at least %d bytes, but only %d remain: %w", need, r.size-r.at, record.ErrIncomplete)
		}
		head, err := r.peek(need)
		if err != nil {
			return record.Frame{}, err
		}
		n, err := r.format.FrameSize(head)
		switch {
		case errors.Is(err, record.ErrIncomplete) && int64(n) > need:
			need = int64(n)
			continue
		case err != nil:
			return record.Frame{}, err
		case int64(n) > need:
			need = int64(n)
			continue
		}
		frame, err := r.format.Parse(head[:n])
		if err == nil {
			r.at += int64(n)
		}
		return frame, err
	}
}

// findFrame searches forward for an intact frame with the given offset and returns its position, or -1. This
// distinguishes a corrupt length field from a torn write.
func (r *frameReader) findFrame(offset int64) (int64, error) {
	want := binary.BigEndian.AppendUint64(nil, uint64(offset))
	probe := frameReader{format: r.format, in: r.in, size: r.size}
	for at := r.at; at+int64(len(want)) <= r.size; {
		n := min(readAhead, r.size-at)
		r.at = at
		chunk, err := r.peek(n)
		if err != nil {
			return -1, err
		}
		for from := 0; ; {
			i := bytes.Index(chunk[from:], want)
			if i < 0 {
				break
			}
			probe.at, probe.buf = at+int64(from+i), nil
			if f, err := probe.next(); err == nil && f.BaseOffset == offset {
				return at + int64(from+i), nil
			}
			from += i + 1
		}
		if at += n; at < r.size {
			at -= int64(len(want)) - 1
		}
	}
	return -1, nil
}

// peek returns the next n bytes, which must be within the file.
func (r *frameReader) peek(n int64) ([]byte, error) {
	if skip := r.at - r.from; skip >= 0 && skip+n <= int64(len(r.buf)) {
		return r.buf[skip : skip+n], nil
	}
	want := min(max(n, readAhead), r.size-r.at)
	if int64(cap(r.buf)) < want {
		r.buf = make([]byte, want)
	}
	r.buf, r.from = r.buf[:want], r.at
	if _, err := r.in.ReadAt(r.buf, r.at); err != nil {
		r.buf = r.buf[:0]
		return nil, err
	}
	return r.buf[:n], nil
}
