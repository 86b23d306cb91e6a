//go:build linux

package main

import (
	"fmt"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestStopTreeSkipsSuspendedProcesses(t *testing.T) {
	shell := exec.Command("sh", "-c", "sleep 600 & echo $!; sleep 600 & echo $!; wait")
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := shell.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, shell.Start())
	root := shell.Process.Pid
	defer func() {
		assert.NoError(t, syscall.Kill(-root, syscall.SIGKILL))
		assert.Error(t, shell.Wait())
	}()
	var running, suspended int
	_, err = fmt.Fscan(out, &running, &suspended)
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(suspended, syscall.SIGSTOP))
	require.Eventually(t, func() bool { return readStatus(suspended)["State"] == "T (stopped)" }, time.Minute, time.Millisecond)

	stopped := stopTree(root)
	assert.Equal(t, []int{root, running}, stopped)
	require.Eventually(t, func() bool { return isStopped(root) && isStopped(running) }, time.Minute, time.Millisecond)
	resume(stopped)
	assert.Equal(t, []bool{false, false, true}, []bool{isStopped(root), isStopped(running), isStopped(suspended)})
}

func TestRunReportsTheExitStatus(t *testing.T) {
	assert.NoError(t, run(exec.Command("sleep", "0.05"), time.Millisecond, 10*time.Millisecond))
	assert.EqualError(t, run(exec.Command("sh", "-c", "exit 3"), time.Millisecond, 10*time.Millisecond), "exit status 3")
}
