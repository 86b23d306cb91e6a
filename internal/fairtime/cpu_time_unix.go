//go:build unix

package fairtime

import (
	"syscall"
	"time"
)

// CPUTime returns the user and system CPU time of this process.
func CPUTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
