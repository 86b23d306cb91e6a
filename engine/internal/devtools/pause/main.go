//go:build linux

// Command pause runs a program and stops it at random, together with its descendants, as a busy machine does.
// "make test-stalls" passes it to go test -exec.
//
// Usage:
//
//	pause [-for 600ms] [-within 2s] program [argument ...]
package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

func main() {
	length := flag.Duration("for", 600*time.Millisecond, "length of each pause")
	within := flag.Duration("within", 2*time.Second, "longest time between two pauses")
	flag.Parse()
	if flag.NArg() == 0 || *within <= 0 {
		fmt.Fprintln(os.Stderr, "usage: pause [-for DURATION] [-within DURATION] program [argument ...]; -within must be positive")
		os.Exit(2)
	}
	cmd := exec.Command(flag.Arg(0), flag.Args()[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := run(cmd, *length, *within); err != nil {
		fmt.Fprintln(os.Stderr, "pause:", err)
		os.Exit(max(1, cmd.ProcessState.ExitCode()))
	}
}

// run runs cmd and pauses it until it exits. It forwards signals between pauses, so that an interrupt leaves no process
// stopped.
func run(cmd *exec.Cmd, length, within time.Duration) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	for {
		select {
		case err := <-exited:
			return err
		case s := <-signals:
			_ = cmd.Process.Signal(s) // fails only if the program has exited
		case <-time.After(rand.N(within)):
			stopped := stopTree(cmd.Process.Pid)
			time.Sleep(length)
			resume(stopped)
		}
	}
}

// stopTree stops a process and its descendants, parents first, and returns their IDs. It skips processes that are
// already stopped, since a test may have suspended them on purpose.
func stopTree(root int) (stopped []int) {
	for queue := []int{root}; len(queue) > 0; queue = queue[1:] {
		pid := queue[0]
		if !isStopped(pid) {
			_ = syscall.Kill(pid, syscall.SIGSTOP) // fails only if the process has exited
			stopped = append(stopped, pid)
		}
		queue = append(queue, children(pid)...)
	}
	return stopped
}

// resume continues the processes that stopTree returned, children first.
func resume(stopped []int) {
	for _, pid := range slices.Backward(stopped) {
		_ = syscall.Kill(pid, syscall.SIGCONT)
	}
}
