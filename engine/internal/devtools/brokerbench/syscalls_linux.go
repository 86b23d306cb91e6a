package main

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// flushPageCache writes back dirty pages, so that one broker's writes do not slow the next measurement.
func flushPageCache() { syscall.Sync() }

// freeSpace returns the free bytes of the file system that has dir, or 0 if it cannot tell.
func freeSpace(dir string) int64 {
	var fs unix.Statfs_t
	_ = unix.Statfs(dir, &fs)
	return int64(fs.Bavail) * fs.Bsize
}

// sleepUntil uses nanosleep, because time.Sleep oversleeps by up to a millisecond, which would be counted as latency.
func sleepUntil(t time.Time) {
	for d := time.Until(t); d > 0; d = time.Until(t) {
		_ = syscall.Nanosleep(new(syscall.NsecToTimespec(int64(d))), nil)
	}
}

// cpuTime returns the user and system CPU time of a process, from the clock that clock_getcpuclockid(3) would return.
func cpuTime(pid int) (time.Duration, error) {
	const schedulerClock = 2
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &t)
	return time.Duration(t.Nano()), err
}
