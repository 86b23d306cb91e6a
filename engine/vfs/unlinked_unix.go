//go:build unix && !linux

package vfs

import (
	"os"
	"syscall"
)

// isUnlinked reports whether f's link count is zero.
func isUnlinked(f *os.File) bool {
	var st syscall.Stat_t
	return syscall.Fstat(int(f.Fd()), &st) == nil && st.Nlink == 0
}
