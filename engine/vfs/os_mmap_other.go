//go:build !linux

package vfs

// sharedMapping is a stub. mmap is used only on Linux, where mappings are coherent with writes and a mapped file can
// be truncated and removed.
type sharedMapping struct{}

// View always returns false on this platform.
func (osFile) View(_, _ int64, _ func([]byte)) bool { return false }

func (*sharedMapping) close() {}
