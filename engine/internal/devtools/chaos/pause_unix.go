//go:build unix

package main

import (
	"os"
	"syscall"
)

// pause suspends a process until resume is called.
func pause(p *os.Process) error  { return p.Signal(syscall.SIGSTOP) }
func resume(p *os.Process) error { return p.Signal(syscall.SIGCONT) }
