//go:build !linux && !darwin && !freebsd

package disk

// Space is not supported on this platform.
func Space(string) (total, usable int64) { return -1, -1 }
