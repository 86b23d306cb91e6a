//go:build !unix

package lab

import (
	"os"
	"os/exec"
	"syscall"
)

// detachProcess does nothing: on these platforms a child already outlives its parent.
func detachProcess(*exec.Cmd) {}

// kill terminates a process, ignoring the signal argument.
func kill(pid int, _ syscall.Signal) error {
	p, err := os.FindProcess(pid)
	if err != nil {
		return os.ErrProcessDone
	}
	return p.Kill()
}
