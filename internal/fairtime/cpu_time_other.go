//go:build !unix

package fairtime

import "time"

// CPUTime returns 0, because getrusage is not available on this platform.
func CPUTime() time.Duration { return 0 }
