package oncall

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// RunTest runs a test function outside "go test", and prints "ok" or its first failure. Unlike a %test cell that fails,
// it does not stop the notebook.
func RunTest(test func(t testing.TB)) { fmt.Println(runTest(test)) }

func runTest(test func(t testing.TB)) (result string) {
	t := newTB()
	defer t.close()
	defer func() {
		if v := recover(); v != nil {
			result = fmt.Sprint("FAIL: panic: ", v)
		}
	}()
	err := catchFailure(func() { test(t) })
	if err == nil {
		return "ok"
	}
	text := err.Error()
	for _, label := range []string{"\tError: ", "\tMessages: "} { // leave out testify's stack trace, and prefer the test's own message
		if _, rest, found := strings.Cut(text, label); found {
			text = rest
		}
	}
	text, _, _ = strings.Cut(text, "\tTest: ")
	return "FAIL: " + strings.Join(strings.Fields(text), " ")
}

// tb is the part of testing.TB that kafkatest and testify use. Every failure ends the test, with a panic that
// catchFailure recovers.
type tb struct {
	testing.TB
	ctx      context.Context
	cancel   context.CancelFunc
	cleanups []func()
}

type failure struct{ error }

func newTB() *tb {
	ctx, cancel := context.WithCancel(context.Background())
	return &tb{ctx: ctx, cancel: cancel}
}

func (*tb) Helper()                             {}
func (*tb) Name() string                        { return "cell" }
func (*tb) Log(args ...any)                     { fmt.Println(args...) }
func (*tb) Logf(format string, args ...any)     { fmt.Printf(format+"\n", args...) }
func (*tb) Fatal(args ...any)                   { panic(failure{errors.New(fmt.Sprint(args...))}) }
func (t *tb) Fatalf(format string, args ...any) { t.Fatal(fmt.Sprintf(format, args...)) }
func (t *tb) Error(args ...any)                 { t.Fatal(args...) }
func (t *tb) Errorf(format string, args ...any) { t.Fatalf(format, args...) }
func (t *tb) FailNow()                          { t.Fatal("the test failed") }
func (t *tb) Context() context.Context          { return t.ctx }
func (t *tb) Cleanup(f func())                  { t.cleanups = append(t.cleanups, f) }

func (t *tb) close() {
	t.cancel()
	for _, cleanup := range slices.Backward(t.cleanups) {
		cleanup()
	}
	t.cleanups = nil
}

func catchFailure(f func()) (err error) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case failure:
			err = v.error
		default:
			panic(v)
		}
	}()
	f()
	return nil
}
