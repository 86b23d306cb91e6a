//go:build !unix

package main

import "time"

// cpuTime returns 0, because getrusage is not available on this platform.
func cpuTime() time.Duration { return 0 }
