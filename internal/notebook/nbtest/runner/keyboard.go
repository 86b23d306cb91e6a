package runner

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

var errKeyboard = errors.New("it reads the keyboard")

// waitWithoutKeyboard is like wait, but ends the program with errKeyboard if it reads its
// standard input, where it would wait for a person in the kernel.
//
// The input is a file with one space. The program shares the file's offset with this process, so a
// read shows as a change of the offset.
func (k *kernel) waitWithoutKeyboard(cmd *exec.Cmd) error {
	path := filepath.Join(k.scratch, "keyboard")
	if err := os.WriteFile(path, []byte(" "), 0o600); err != nil {
		return err
	}

	input, err := os.Open(path)
	if err != nil {
		return err
	}
	defer input.Close()

	hasRead := func() bool {
		offset, _ := input.Seek(0, io.SeekCurrent)
		return offset > 0
	}

	cmd.Stdin = input
	if err := cmd.Start(); err != nil {
		return k.outcome(err)
	}

	exited := make(chan error)
	go func() { exited <- cmd.Wait() }()

	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()

	for {
		select {
		case <-poll.C:
			if hasRead() {
				_ = cmd.Process.Kill() // it may ask again forever at the end of its input
			}
		case err := <-exited:
			if hasRead() {
				return errKeyboard
			}
			return k.outcome(err)
		}
	}
}
