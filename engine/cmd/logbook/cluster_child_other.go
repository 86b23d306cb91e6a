//go:build !linux

package main

import "os/exec"

// terminateWithParent does nothing on this platform, so orphaned brokers must be stopped manually.
func terminateWithParent(*exec.Cmd) {}
