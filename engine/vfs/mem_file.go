package vfs

import (
	"cmp"
	"io"
	"io/fs"
	"slices"

	"logbook/engine/internal/storage/disk"
)

type memFile struct {
	fs       *Mem
	name     string
	node     *inode
	writable bool
	closed   bool
}

func (f *memFile) ReadAt(p []byte, at int64) (int, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	switch {
	case f.closed:
		return 0, pathError("read", f.name, fs.ErrClosed)
	case at < 0:
		return 0, pathError("read", f.name, fs.ErrInvalid)
	case at >= f.node.current.size:
		return 0, io.EOF
	}
	n := f.node.current.readAt(p, at)
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// State returns disk.Removed if the file has been deleted, and disk.Written otherwise.
func (f *memFile) State(bool) disk.FileState {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if f.node.removed {
		return disk.Removed
	}
	return disk.Written
}

func (f *memFile) WriteAt(p []byte, at int64) (int, error) {
	n := 0
	err := f.mutate("write", OpWrite, len(p), func(injected error) error {
		stored := p
		if injected != nil {
			short, ok := injected.(*ShortWrite)
			if !ok || short.N >= len(p) {
				return injected
			}
			stored = p[:short.N]
		}
		if n = len(stored); n > 0 {
			f.applyOp(dataOp{at: at, data: slices.Clone(stored)})
		}
		return injected
	})
	return n, err
}

func (f *memFile) Truncate(size int64) error {
	return f.mutate("truncate", OpTruncate, 0, func(injected error) error {
		if injected == nil {
			f.applyOp(dataOp{at: size})
		}
		return injected
	})
}

func (f *memFile) Sync() error {
	return f.mutate("sync", OpSync, 0, func(injected error) error {
		injected = cmp.Or(injected, f.node.syncErr)
		f.node.syncErr = nil
		if injected == nil {
			f.node.sync()
		}
		f.node.pending = nil
		if injected == nil && f.node.removed {
			return ErrRemoved
		}
		return injected
	})
}

func (f *memFile) mutate(verb string, kind OpKind, size int, fn func(error) error) error {
	return f.fs.mutate(kind, f.name, size, func(injected error) error {
		if f.closed {
			return pathError(verb, f.name, fs.ErrClosed)
		}
		if !f.writable {
			return pathError(verb, f.name, fs.ErrPermission)
		}
		if err := fn(injected); err != nil {
			return pathError(verb, f.name, err)
		}
		return nil
	})
}

func (f *memFile) applyOp(op dataOp) {
	f.node.current = op.apply(f.node.current)
	f.node.pending = append(f.node.pending, op)
}

func (f *memFile) Size() (int64, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if f.closed {
		return 0, pathError("stat", f.name, fs.ErrClosed)
	}
	return f.node.current.size, nil
}

// SectorSize returns Mem.BlockSize, unless a block consists of whole sectors of a real disk.
func (f *memFile) SectorSize() int {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if f.fs.BlockSize%disk.SectorBytes == 0 {
		return disk.SectorBytes
	}
	return f.fs.BlockSize
}

// NextData implements File. It treats all-zero blocks as holes.
func (f *memFile) NextData(from int64) (int64, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	switch {
	case f.closed:
		return 0, pathError("seek", f.name, fs.ErrClosed)
	case from < 0:
		return 0, pathError("seek", f.name, fs.ErrInvalid)
	}
	written := f.node.current.written
	for at := from; at < int64(len(written)); {
		end := min(at-at%dataBlock+dataBlock, int64(len(written)))
		if string(written[at:end]) != zeroBlock[:end-at] {
			return at, nil
		}
		at = end
	}
	return f.node.current.size, nil
}

// dataBlock is the granularity at which NextData detects holes.
const dataBlock = 4096

var zeroBlock = string(make([]byte, dataBlock))

func (f *memFile) Close() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if f.closed {
		return pathError("close", f.name, fs.ErrClosed)
	}
	f.closed = true
	return nil
}
