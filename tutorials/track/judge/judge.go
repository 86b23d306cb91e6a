// Package judge grades the parts of the build track: frames, a log, a router, an offset store, a coordinator, a
// replica and a broker. Each grader takes a part as functions or an interface, and runs its checks as subtests.
package judge

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"sync"
	"testing"
	"time"

	"logbook/internal/fairtime"
	"logbook/internal/race"
)

// YourTurn is the panic value of a function that is not implemented yet. It says what to write.
type YourTurn string

func (y YourTurn) Error() string { return "your turn: " + string(y) }

// NotTried is the skip message of the checks that follow a panic.
const NotTried = "not tried: repair the panic first"

// skippedAfterHang is the skip message of the checks that follow one that is still running.
const skippedAfterHang = "not tried: an earlier check did not finish"

// stopped maps the name of a test in which a check panicked or hung to the skip message for its remaining checks.
var stopped sync.Map

func parentTest(t *testing.T) string { return t.Name()[:strings.LastIndexByte(t.Name(), '/')] }

const (
	checkTimeout = race.Slowdown * 10 * time.Second // the solutions take at most two seconds per check
	memoryLimit  = 1 << 30                          // bytes of memory that a check may use
)

// check runs one check as a subtest. An unimplemented part is skipped. A panic or a hang fails the check and skips the
// remaining ones, which would mostly hit the same bug.
func check(t *testing.T, name string, run func() error) {
	t.Helper()
	checkWithin(t, checkTimeout, name, run)
}

func checkWithin(t *testing.T, timeout time.Duration, name string, run func() error) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Helper()
		if why, is := stopped.Load(parentTest(t)); is {
			t.Skip(why)
		}
		stop, err := runGuarded(run, timeout, memoryLimit)
		if stop != "" {
			stopped.Store(parentTest(t), stop)
		}
		if turn, ok := err.(YourTurn); ok {
			t.Skip(turn)
		} else if err != nil {
			t.Error(err)
		}
	})
}

// runGuarded runs a check, and abandons it if it exceeds the time or memory limit. If the remaining checks should be
// skipped, stop is their skip message.
func runGuarded(run func() error, timeout time.Duration, maxHeap uint64) (stop string, err error) {
	type end struct {
		stop string
		err  error
	}
	ended := make(chan end, 1)
	go func() {
		defer func() {
			switch v := recover().(type) {
			case nil:
			case YourTurn:
				ended <- end{"", v}
			default:
				ended <- end{NotTried, panicError(v)}
			}
		}()
		ended <- end{"", run()}
	}()
	limit, cancel := fairtime.WithTimeout(context.Background(), timeout)
	defer cancel()
	look := time.Tick(50 * time.Millisecond)
	for {
		select {
		case e := <-ended:
			return e.stop, e.err
		case <-limit.Done():
			return skippedAfterHang, fmt.Errorf("timed out after %s%s: "+
				"look for an infinite loop or a deadlock, and remove debugging prints",
				timeout, userLocation(checkStack()))
		case <-look:
			if heapExceeds(maxHeap) {
				return skippedAfterHang, fmt.Errorf("used more than %d MiB of memory%s: look for an infinite loop that appends", maxHeap>>20, userLocation(checkStack()))
			}
		}
	}
}

// panicError describes a panic and its location. It must be called from the deferred function that recovered v.
func panicError(v any) error {
	if p, ok := v.(callPanic); ok {
		return fmt.Errorf("panic%s: %v, in %s", p.location, p.value, p.call)
	}
	return fmt.Errorf("panic%s: %v", userLocation(string(debug.Stack())), v)
}

// heapExceeds reports whether the live heap is larger than maxHeap bytes.
func heapExceeds(maxHeap uint64) bool {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	if heap[0].Value.Uint64() <= maxHeap {
		return false
	}
	runtime.GC() // the first reading includes garbage
	metrics.Read(heap)
	return heap[0].Value.Uint64() > maxHeap
}

// checkStack returns the stack trace of the running check.
func checkStack() string {
	all := make([]byte, 1<<20)
	all = all[:runtime.Stack(all, true)]
	for stack := range strings.SplitSeq(string(all), "\n\n") {
		if strings.Contains(stack, "created by "+judgePackage+".runGuarded") {
			return stack
		}
	}
	return ""
}

// judgePackage is this package's import path, and module is the module path with a trailing slash.
var judgePackage, module = func() (string, string) {
	pc, _, _, _ := runtime.Caller(0)
	name := runtime.FuncForPC(pc).Name()
	const here = "tutorials/track/judge"
	module, _, _ := strings.Cut(name, here)
	return module + here, module
}()

// userLocation returns " at file:line" for the innermost stack frame in the reader's code, or "" if there is none.
func userLocation(stack string) string {
	lines := strings.Split(stack, "\n")
	for i, function := range lines[:len(lines)-1] {
		if !strings.HasPrefix(function, module) || strings.HasPrefix(function, module+"engine/") || strings.HasPrefix(function, judgePackage+".") {
			continue
		}
		place, _, _ := strings.Cut(lines[i+1], " +0x")
		place = place[strings.LastIndexByte(place, '/')+1:]
		if !strings.Contains(place, "_test.go:") {
			return " at " + place
		}
	}
	return ""
}
