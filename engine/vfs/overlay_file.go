package vfs

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"sync"

	"logbook/engine/internal/storage/disk"
)

const overlayPageBytes = 4096

// fileChanges holds an Aside's changes to a file that is too large to copy into memory. All handles of the file share it.
type fileChanges struct {
	source string // path in the underlying file system

	mu        sync.RWMutex
	pages     map[int64][]byte // changed pages by position; nil until the first change
	size      int64            // size of the changed file
	lowerSize int64            // bytes of the underlying file that no truncation has removed
}

func (c *fileChanges) open(lower FS) (File, error) {
	f, err := lower.OpenRead(c.source)
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &overlayFile{lower: f, openedSize: size, fileChanges: c}, nil
}

// overlayFile is a handle of a large file in an Aside.
type overlayFile struct {
	*fileChanges
	lower      File
	openedSize int64 // size of the underlying file when it was opened; another process may be appending to it
}

// sizes returns the file's size, and how many of its bytes the underlying file provides. f.mu must be held.
func (f *overlayFile) sizes() (size, lowerSize int64) {
	if f.pages == nil {
		return f.openedSize, f.openedSize
	}
	return f.size, f.lowerSize
}

// beginChange fixes the sizes before the first change. f.mu must be held.
func (f *overlayFile) beginChange() {
	if f.pages == nil {
		f.pages, f.size, f.lowerSize = map[int64][]byte{}, f.openedSize, f.openedSize
	}
}

func (f *overlayFile) Size() (int64, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	size, _ := f.sizes()
	return size, nil
}

func (f *overlayFile) NextData(from int64) (int64, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	next, lowerSize := f.sizes()
	at, err := f.lower.NextData(from)
	if at < lowerSize {
		next = at
	}
	for page := range f.pages {
		if page+overlayPageBytes > from {
			next = min(next, page)
		}
	}
	return max(from, next), err
}

func (f *overlayFile) ReadAt(p []byte, at int64) (int, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	size, _ := f.sizes()
	n := int(max(0, min(int64(len(p)), size-at)))
	if err := f.read(p[:n], at); err != nil {
		return 0, err
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// read fills p from the underlying file and the changed pages, and with zeros beyond them. f.mu must be held.
func (f *overlayFile) read(p []byte, at int64) error {
	_, lowerSize := f.sizes()
	n, err := f.lower.ReadAt(p[:max(0, min(int64(len(p)), lowerSize-at))], at)
	if err != nil && err != io.EOF {
		return err
	}
	clear(p[n:])
	for page := at - at%overlayPageBytes; len(f.pages) > 0 && page < at+int64(len(p)); page += overlayPageBytes {
		if data, ok := f.pages[page]; ok {
			copy(p[max(0, page-at):], data[max(0, at-page):])
		}
	}
	return nil
}

// WriteAt stores only the pages that it changes, because recovery rewrites much data with identical bytes.
func (f *overlayFile) WriteAt(p []byte, at int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.beginChange()
	buf := make([]byte, overlayPageBytes)
	for done := 0; done < len(p); {
		offset := (at + int64(done)) % overlayPageBytes
		page, part := at+int64(done)-offset, p[done:min(len(p), done+overlayPageBytes-int(offset))]
		if err := f.read(buf, page); err != nil {
			return done, err
		}
		if !bytes.HasPrefix(buf[offset:], part) {
			copy(buf[offset:], part)
			f.pages[page] = bytes.Clone(buf)
		}
		done += len(part)
		f.size = max(f.size, at+int64(done))
	}
	return len(p), nil
}

func (f *overlayFile) Truncate(size int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.beginChange()
	f.size, f.lowerSize = size, min(size, f.lowerSize)
	maps.DeleteFunc(f.pages, func(page int64, _ []byte) bool { return page >= size })
	if last, ok := f.pages[size-size%overlayPageBytes]; ok {
		clear(last[size%overlayPageBytes:])
	}
	return nil
}

func (f *overlayFile) SectorSize() int { return disk.SectorSize(f.lower) }

func (f *overlayFile) Sync() error { return nil }

func (f *overlayFile) Close() error { return f.lower.Close() }
