package vfs

import "logbook/engine/internal/storage/disk"

// Few is a file system wrapper that keeps only a limited number of file descriptors open, and reopens files on
// demand.
type Few = disk.FDCache

// NewFew wraps a file system in a descriptor cache that keeps at most max files open. It closes files that have not
// been used recently and reopens them on demand, so thousands of logs fit within the process's descriptor limit.
// Relative names start from the working directory at the time of this call.
func NewFew(below FS, max int) *Few {
	return disk.NewFDCache(disk.Anchor(orOS(below), "."), max)
}

// Descriptors returns the process's limit on open file descriptors.
func Descriptors() int { return disk.Descriptors() }
