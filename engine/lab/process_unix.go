//go:build unix

package lab

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// detachProcess puts cmd in its own Unix session, so that it outlives the process that starts it.
func detachProcess(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// kill signals a process. It returns os.ErrProcessDone if the process does not exist.
func kill(pid int, signal syscall.Signal) error {
	err := syscall.Kill(pid, signal)
	if errors.Is(err, syscall.ESRCH) {
		return os.ErrProcessDone
	}
	return err
}
