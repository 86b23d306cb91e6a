//go:build linux || darwin || freebsd

package disk

import "syscall"

// Space returns the total and available bytes of the file system that holds dir, or -1 on error.
func Space(dir string) (total, usable int64) {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil {
		return -1, -1
	}
	block := int64(s.Bsize) //nolint:unconvert // the type varies by platform
	return int64(s.Blocks) * block, int64(s.Bavail) * block
}
