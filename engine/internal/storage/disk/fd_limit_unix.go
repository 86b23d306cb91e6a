//go:build unix

package disk

import (
	"math"
	"syscall"
)

// Descriptors returns the process's limit on open file descriptors.
func Descriptors() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil || limit.Cur > math.MaxInt32 {
		return math.MaxInt32
	}
	return int(limit.Cur)
}
