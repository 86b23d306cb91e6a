package vfs

import (
	"os"
	"runtime/debug"
	"sync"
)

// sharedMapping is a file's read-only mmap, created by the first View. It may extend past the end of the file to leave
// room for growth.
type sharedMapping struct {
	mu     sync.RWMutex // read-locked while the mapping is accessed
	region *region      // nil until first use
	closed bool
}

// View calls fn with the memory-mapped bytes [from, to) of the file. It returns false if the bytes cannot be mapped,
// are not in the page cache, or cause a memory fault.
func (f osFile) View(from, to int64, fn func([]byte)) bool {
	m := f.shared
	m.mu.RLock()
	for m.closed || m.region.size() < to {
		m.mu.RUnlock()
		if !m.grow(f.File, to) {
			return false
		}
		m.mu.RLock()
	}
	defer m.mu.RUnlock()
	return m.region.isResident(from, to) && catchFault(m.region.data[from:to:to], fn)
}

// catchFault calls fn with data and reports whether fn completed. It recovers from the memory fault that a truncated
// file or a disk error causes, which would otherwise kill the process.
func catchFault(data []byte, fn func([]byte)) (ok bool) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			if _, fault := r.(interface{ Addr() uintptr }); !fault {
				panic(r) // not a memory fault, so let the panic continue
			}
			ok = false
		}
	}()
	fn(data)
	return true
}

// grow extends the mapping to cover at least the bytes [0, to) and reports whether it succeeded.
func (m *sharedMapping) grow(f *os.File, to int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return false
	}
	if m.region.size() >= to {
		return true
	}
	larger := mapFile(f, to, m.region.size())
	if larger == nil {
		return false
	}
	m.region.unmap()
	m.region = larger
	return true
}

// close waits for active readers and unmaps the file.
func (m *sharedMapping) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.region.unmap()
	m.region, m.closed = nil, true
}
