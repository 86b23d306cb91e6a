package vfs

import (
	"errors"
	"io/fs"
)

type memFlusher struct {
	fs  *Mem
	dir string
}

// OpenFlusher returns a Flusher that simulates syncfs. It returns errors.ErrUnsupported if m.Flushes is false.
func (m *Mem) OpenFlusher(dir string) (Flusher, error) {
	if !m.Flushes {
		return nil, errors.ErrUnsupported
	}
	return &memFlusher{fs: m, dir: dir}, nil
}

// Flush syncs the given files. If a test has injected an error, Flush fails without syncing any of them. The first
// file then loses its unsynced writes, and its next Sync returns the same error.
func (f *memFlusher) Flush(files []File) error {
	return f.fs.mutate(OpSync, f.dir, 0, func(injected error) error {
		for _, file := range files {
			m, ok := file.(*memFile)
			switch {
			case !ok || m.closed || m.fs != f.fs || m.node.removed:
				return pathError("syncfs", f.dir, fs.ErrInvalid)
			case injected != nil:
				m.node.pending, m.node.syncErr = nil, injected
				return pathError("syncfs", f.dir, injected)
			}
			m.node.sync()
		}
		return nil
	})
}

func (f *memFlusher) Waits() bool { return true }

func (f *memFlusher) Names() bool { return false }

func (f *memFlusher) Close() error { return nil }
