//go:build linux || darwin || freebsd

package kafka

import "syscall"

// diskSpace returns the total and available bytes of the file system that holds dir, or -1 on error.
func diskSpace(dir string) (total, usable int64) {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil {
		return -1, -1
	}
	block := int64(s.Bsize) //nolint:unconvert // the type varies by platform
	return int64(s.Blocks) * block, int64(s.Bavail) * block
}
