//go:build !unix

package disk

import "math"

// Descriptors returns math.MaxInt32, because the file descriptor limit is unknown on this platform.
func Descriptors() int { return math.MaxInt32 }
