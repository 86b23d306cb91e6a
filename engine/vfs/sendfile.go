package vfs

import "logbook/engine/internal/storage/disk"

// Section is a byte range of a file for use with sendfile. It must be closed.
type Section = disk.Section

// OpenSection returns a byte range of f for sendfile. The section has its own descriptor, so it stays valid if f is
// closed or removed. It returns nil if sendfile is not supported or too many sections are open.
func OpenSection(f File, at, size int64) *Section { return disk.OpenSection(f, at, size) }
