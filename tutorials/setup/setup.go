// Package setup lets lesson cells use test helpers, the logbook command and fixture files.
// Like package lab, it panics on errors that a cell cannot handle.
package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"logbook/engine/lab"
	"logbook/internal/faketb"
	"logbook/internal/testcache"
)

// WithTB calls f with a testing.TB, so that an ordinary cell can start a test cluster. A failure panics. Cleanup
// functions run when f returns.
func WithTB(f func(t testing.TB)) {
	t := faketb.New("cell")
	defer t.Close()
	defer faketb.Recover(func(err error) {
		if !errors.Is(err, faketb.ErrSkipped) {
			panic(err.Error())
		}
		fmt.Println(err)
	})
	f(t)
}

// Logbook runs this checkout's logbook command with the given standard input, and returns its standard output.
func Logbook(stdin string, args ...string) string {
	testcache.DependOnCommand()
	return Command(stdin, lab.Source("tools/bin/logbook"), args...)
}

// Command runs a program with the given standard input, and returns its standard output.
// It panics if the program fails or runs for more than ten minutes.
func Command(stdin, program string, args ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin, cmd.Stderr, cmd.WaitDelay = strings.NewReader(stdin), &stderr, 10*time.Second
	out, err := cmd.Output()
	if err != nil {
		panic(fmt.Sprintf("%s: %v\n%s%s", cmd, err, out, &stderr))
	}
	return string(out)
}

// Files replaces the contents of a lesson's scratch directory with the given files, and returns the directory.
func Files(lesson string, files map[string][]byte) string {
	dir := lab.Fresh(lesson)
	root := lab.Must(os.OpenRoot(dir))
	defer root.Close()
	for name, data := range files {
		lab.Check(root.MkdirAll(filepath.Dir(name), 0o755))
		lab.Check(root.WriteFile(name, data, 0o644))
	}
	return dir
}
