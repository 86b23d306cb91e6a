package vfs

import (
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// privateMapping is a copy-on-write (MAP_PRIVATE) mapping of a file, used for zero-copy reads. It serves one reader at
// a time, because readers are allowed to modify the bytes they receive.
type privateMapping struct {
	mu     sync.Mutex
	region *region // nil until first use
	inUse  bool
	closed bool // set by Close or Detach; no further reader may use the mapping
}

func (f osFile) lend(l *Loan, from, to int64) []byte {
	x := f.private
	if l.mapping != x {
		l.Return()
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.closed || x.inUse && l.mapping != x {
		return nil
	}
	if x.region.size() < to {
		larger := mapFile(f.File, to, x.region.size(), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_NORESERVE)
		if larger == nil {
			return nil
		}
		x.region.unmap()
		x.region = larger
	}
	if !x.region.isResident(from, to) {
		return nil
	}
	x.inUse, l.mapping = true, x
	return x.region.data[from:to:to]
}

func (x *privateMapping) release() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.inUse = false
	if x.closed {
		x.unmap()
	}
}

// close stops handing out the mapping. The memory is unmapped once the current reader, if any, releases it.
func (x *privateMapping) close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.closed = true
	if !x.inUse {
		x.unmap()
	}
}

func (x *privateMapping) unmap() {
	x.region.unmap()
	x.region = nil
}

func (f osFile) detach(from, to int64) error {
	x := f.private
	x.close()
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.region.detach(from, min(to, x.region.size())); err != nil {
		return &os.PathError{Op: "detach", Path: f.Name(), Err: err}
	}
	return nil
}

// detach replaces part of the mapping with an anonymous copy. mremap swaps the pages atomically, so concurrent readers
// are unaffected.
func (m *region) detach(from, to int64) error {
	from &^= pageSize - 1
	if from >= to {
		return nil
	}
	part := m.data[from:to]
	size := uintptr(to-from+pageSize-1) &^ uintptr(pageSize-1)
	own, err := syscall.Mmap(-1, 0, int(size), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err != nil {
		return err
	}
	errno := syscall.EIO
	if catchFault(part, func(b []byte) { copy(own, b) }) {
		const mayMove, fixed = 1, 2 // MREMAP_MAYMOVE, MREMAP_FIXED
		_, _, errno = syscall.Syscall6(syscall.SYS_MREMAP, uintptr(unsafe.Pointer(&own[0])), size, size, mayMove|fixed, uintptr(unsafe.Pointer(&part[0])), 0)
	}
	if errno != 0 {
		_ = syscall.Munmap(own)
		return errno
	}
	return nil
}
