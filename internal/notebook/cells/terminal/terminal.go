// Package terminal gives a cell's process what a terminal would: output in whole characters, an
// interrupt that reaches its children, and a keyboard.
package terminal

import (
	"context"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"
)

// A Terminal runs one command.
type Terminal struct {
	Stdout, Stderr io.Writer
	// Grace is how long the command may take to end after an interrupt.
	Grace time.Duration
	// Spares reports whether an interrupt leaves a descendant alone, given its command line.
	// It may be nil.
	Spares func(commandLine string) bool

	outputs []io.Closer
	copying sync.WaitGroup
}

// Start starts a command.
func (t *Terminal) Start(cmd *exec.Cmd) error {
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}

	t.outputs = []io.Closer{stdout, stderr}
	t.copying.Go(func() { copyText(t.Stdout, stdout, unfinishedCharacter) })
	t.copying.Go(func() { copyText(t.Stderr, stderr, unfinishedFrame) })
	return nil
}

// Wait waits for the command, and for any background job that holds its output. If ctx ends first,
// it interrupts them.
func (t *Terminal) Wait(ctx context.Context, cmd *exec.Cmd) error {
	ended := make(chan struct{})
	defer close(ended)
	stop := context.AfterFunc(ctx, func() { t.interrupt(cmd.Process, ended) })
	defer stop()

	t.copying.Wait()
	return cmd.Wait()
}

// interrupt signals the processes one by one. They share the kernel's process group, so that they
// end with the kernel, and a signal to that group would reach what earlier cells left running.
func (t *Terminal) interrupt(root *os.Process, ended <-chan struct{}) {
	family := t.family(root)
	for _, p := range family {
		_ = p.Signal(os.Interrupt) // it may have ended
	}

	select {
	case <-ended:
		return
	case <-time.After(t.Grace):
	}

	for _, p := range append(family, t.family(root)...) {
		_ = p.Kill()
	}
	for _, output := range t.outputs {
		output.Close() // a job whose parent had already ended may still hold it
	}
}

// A process is a line of the system's process table.
type process struct {
	id, parent  int
	commandLine string
}

// family returns a process and then its descendants. Once it has ended, nothing leads to them.
func (t *Terminal) family(root *os.Process) []*os.Process {
	children := map[int][]int{}
	for _, p := range processes() {
		if t.Spares == nil || !t.Spares(p.commandLine) {
			children[p.parent] = append(children[p.parent], p.id)
		}
	}

	family := []*os.Process{root}
	for i := 0; i < len(family); i++ {
		for _, id := range children[family[i].Pid] {
			if p, err := os.FindProcess(id); err == nil {
				family = append(family, p)
			}
		}
	}
	return family
}
