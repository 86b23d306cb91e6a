//go:build !linux

package main

import "time"

// flushPageCache is implemented only on Linux.
func flushPageCache() {}

func sleepUntil(t time.Time) { time.Sleep(time.Until(t)) }
