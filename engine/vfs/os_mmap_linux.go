package vfs

import (
	"math"
	"os"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// mappingCount counts this package's mmaps. Linux allows about 65,000 per process, and the Go runtime needs some of
// them.
var mappingCount atomic.Int32

const maxMappings = 16 << 10

// region is a memory-mapped part of a file. A nil region has size 0.
type region struct {
	data []byte
	// checked caches page cache residency: for each 64 KiB of the mapping, the time in seconds when mincore(2) last found
	// it in memory.
	checked []atomic.Uint32
}

// mapFile maps at least the bytes [0, to) of f, or returns nil if it cannot. prevSize is the size of the previous
// mapping.
func mapFile(f *os.File, to, prevSize int64) *region {
	info, err := f.Stat()
	if err != nil || to > info.Size() {
		return nil
	}
	// Double the size so that a growing file is not remapped on every call.
	size := max(info.Size(), 2*prevSize)
	if size > math.MaxInt || mappingCount.Add(1) > maxMappings {
		mappingCount.Add(-1)
		return nil
	}
	data, err := syscall.Mmap(int(f.Fd()), 0, int(size), syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		mappingCount.Add(-1)
		return nil
	}
	return &region{data: data, checked: make([]atomic.Uint32, (size+residencyChunk-1)/residencyChunk)}
}

func (m *region) size() int64 {
	if m == nil {
		return 0
	}
	return int64(len(m.data))
}

func (m *region) unmap() {
	if m != nil {
		_ = syscall.Munmap(m.data) // cannot fail for a valid mapping
		mappingCount.Add(-1)
	}
}

// residencyChunk is the number of bytes that one mincore(2) call checks for page cache residency. Each result is reused
// for a second, because mincore costs as much as a read.
//
// Only resident pages are read through mmap. Unlike a system call, a major page fault ties up one of the Go scheduler's
// GOMAXPROCS threads while it waits, so a hung disk could stall the whole process.
const residencyChunk = 64 << 10 // a multiple of any page size

var started = time.Now()

// isResident reports whether the range is in the page cache.
func (m *region) isResident(from, to int64) bool {
	now := uint32(time.Since(started)/time.Second) + 1
	for c := from / residencyChunk; c*residencyChunk < to; c++ {
		if m.checked[c].Load() == now {
			continue
		}
		if inPageCache(m.data[c*residencyChunk : min((c+1)*residencyChunk, int64(len(m.data)))]) {
			m.checked[c].Store(now)
		} else if !inPageCache(m.data[max(from, c*residencyChunk)&^(pageSize-1) : min(to, (c+1)*residencyChunk)]) {
			return false
		}
	}
	return true
}

var pageSize = int64(os.Getpagesize())

// inPageCache calls mincore(2). data must be page-aligned and at most residencyChunk bytes long.
func inPageCache(data []byte) bool {
	var pages [residencyChunk >> 12]byte
	_, _, errno := syscall.Syscall(syscall.SYS_MINCORE, uintptr(unsafe.Pointer(&data[0])), uintptr(len(data)), uintptr(unsafe.Pointer(&pages)))
	if errno != 0 {
		return false
	}
	for _, p := range pages[:(int64(len(data))+pageSize-1)/pageSize] {
		if p&1 == 0 {
			return false
		}
	}
	return true
}
