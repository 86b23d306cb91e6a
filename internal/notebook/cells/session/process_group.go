//go:build unix

package session

import (
	"context"
	"os/exec"
	"syscall"
)

// runInGroup runs a command in a new process group, which is killed when ctx ends or this process
// dies, even of SIGKILL. The go command would not pass a signal on to the compiler or the linker.
func runInGroup(ctx context.Context, cmd *exec.Cmd) error {
	if err := ctx.Err(); err != nil {
		return err
	}

	// The leader waits for the end of a pipe that only this process can write to.
	leader := exec.Command("/bin/sh", "-c", "read line || kill -s KILL 0")
	leader.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	lifeline, err := leader.StdinPipe()
	if err != nil {
		return err
	}
	if err := leader.Start(); err != nil {
		return err
	}
	defer func() {
		_, _ = lifeline.Write([]byte("\n")) // a daemon that the command started, as git may, stays
		_ = leader.Wait()
	}()

	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: leader.Process.Pid}
	if err := cmd.Start(); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { lifeline.Close() })
	defer stop()
	return cmd.Wait()
}
