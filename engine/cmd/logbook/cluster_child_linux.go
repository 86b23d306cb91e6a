package main

import (
	"os/exec"
	"syscall"
)

// terminateWithParent makes the kernel send the child SIGTERM when this process exits, even after a crash.
func terminateWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
}
