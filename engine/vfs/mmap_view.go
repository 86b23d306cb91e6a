package vfs

import "logbook/engine/internal/storage/disk"

// View calls fn with the bytes [from, to) of f, memory-mapped from the page cache. It neither copies nor waits for the
// disk. The range must lie within the file. The bytes are read-only and valid until fn returns, and fn must not close
// f.
//
// View returns false if f does not support mmap, the range is not cached, or the file was truncated while fn ran. Fall
// back to ReadAt in that case.
func View(f File, from, to int64, fn func([]byte)) bool { return disk.View(f, from, to, fn) }
