// Package faketb implements testing.TB outside "go test", for notebook cells, graders and "logbook test-server".
package faketb

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// TB implements every method of testing.TB. Every failure, even that of Error or Fail, ends the test at once, and so does
// a skip: the method panics, and Catch or Recover turns that panic into an error. Logs go to standard output.
type TB struct {
	testing.TB // nil; it supplies the interface's unexported method

	name            string
	ctx             context.Context
	cancel          context.CancelFunc
	failed, skipped atomic.Bool
	artifactDir     func() string

	mu       sync.Mutex
	cleanups []func()
}

// ErrSkipped is wrapped by the error of a test that was skipped.
var ErrSkipped = errors.New("skipped")

// end is the value of the panic that ends a test.
type end struct{ error }

// New returns a TB with a name. The caller must close it.
func New(name string) *TB {
	t := &TB{name: name}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.artifactDir = sync.OnceValue(t.TempDir)
	return t
}

// Run runs a test and its cleanup functions, and returns its first failure.
func Run(name string, test func(t testing.TB)) (err error) {
	t := New(name)
	defer func() {
		if cleanupErr := Catch(t.Close); err == nil {
			err = cleanupErr
		}
	}()
	return Catch(func() { test(t) })
}

// Catch calls f, and returns the failure or skip of a TB that ends it. Other panics continue.
func Catch(f func()) (err error) {
	defer Recover(func(cause error) { err = cause })
	f()
	return nil
}

// Recover, when deferred, passes the failure or skip of a TB to handle. Other panics continue.
func Recover(handle func(error)) {
	switch v := recover().(type) {
	case nil:
	case end:
		handle(v.error)
	default:
		panic(v)
	}
}

// Close cancels the context and calls the cleanup functions, the last one first.
func (t *TB) Close() {
	t.cancel()
	t.mu.Lock()
	last := len(t.cleanups) - 1
	if last < 0 {
		t.mu.Unlock()
		return
	}
	cleanup := t.cleanups[last]
	t.cleanups = t.cleanups[:last]
	t.mu.Unlock()
	defer t.Close() // the others run even if this one fails
	cleanup()
}

func (t *TB) Cleanup(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cleanups = append(t.cleanups, f)
}

func (t *TB) Fatal(args ...any) {
	t.failed.Store(true)
	panic(end{errors.New(formatLog(args))})
}

func (t *TB) Skip(args ...any) {
	t.skipped.Store(true)
	panic(end{fmt.Errorf("%w: %s", ErrSkipped, formatLog(args))})
}

// formatLog puts a space between any two operands, as package testing does.
func formatLog(args []any) string { return strings.TrimSuffix(fmt.Sprintln(args...), "\n") }

func (t *TB) Fatalf(format string, args ...any) { t.Fatal(fmt.Sprintf(format, args...)) }
func (t *TB) Error(args ...any)                 { t.Fatal(args...) }
func (t *TB) Errorf(format string, args ...any) { t.Fatalf(format, args...) }
func (t *TB) Fail()                             { t.FailNow() }
func (t *TB) FailNow()                          { t.Fatal("the test failed") }
func (t *TB) Failed() bool                      { return t.failed.Load() }
func (t *TB) Skipf(format string, args ...any)  { t.Skip(fmt.Sprintf(format, args...)) }
func (t *TB) SkipNow()                          { t.Skip("no reason given") }
func (t *TB) Skipped() bool                     { return t.skipped.Load() }
func (t *TB) Name() string                      { return t.name }
func (t *TB) Context() context.Context          { return t.ctx }
func (t *TB) ArtifactDir() string               { return t.artifactDir() }
func (*TB) Helper()                             {}
func (*TB) Attr(_, _ string)                    {}
func (*TB) Output() io.Writer                   { return os.Stdout }
func (*TB) Log(args ...any)                     { fmt.Println(args...) }
func (*TB) Logf(format string, args ...any)     { fmt.Println(fmt.Sprintf(format, args...)) }

func (t *TB) TempDir() string {
	dir, err := os.MkdirTemp("", "logbook-test-")
	t.check(err)
	t.Cleanup(func() { t.check(os.RemoveAll(dir)) })
	return dir
}

func (t *TB) Setenv(key, value string) {
	old, wasSet := os.LookupEnv(key)
	t.check(os.Setenv(key, value))
	t.Cleanup(func() {
		if wasSet {
			t.check(os.Setenv(key, old))
		} else {
			t.check(os.Unsetenv(key))
		}
	})
}

func (t *TB) Chdir(dir string) {
	old, err := os.Getwd()
	t.check(err)
	dir, err = filepath.Abs(dir)
	t.check(err)
	t.check(os.Chdir(dir))
	t.Cleanup(func() { t.check(os.Chdir(old)) })
	t.Setenv("PWD", dir)
}

func (t *TB) check(err error) {
	if err != nil {
		t.Fatal(err)
	}
}
