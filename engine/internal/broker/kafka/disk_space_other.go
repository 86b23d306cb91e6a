//go:build !linux && !darwin && !freebsd

package kafka

// diskSpace is not supported on this platform.
func diskSpace(string) (total, usable int64) { return -1, -1 }
