package kafkatest

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The virtual clock advances only while all goroutines of a bubble are blocked, and not on a mutex. So a run in a bubble
// cannot notice that its clock has stopped, and is watched from outside.
const (
	watchInterval = 250 * time.Millisecond
	maxBusy       = 20 * time.Second
)

// runInBubble runs test in virtual time. It abandons the bubble, and returns true, if a goroutine waits for a mutex whose
// holder waits for the clock. That is no fault of the service.
func runInBubble(t *testing.T, r *Run, test func(t *testing.T)) (stuck bool) {
	var bubble atomic.Value
	ended := make(chan any, 1)
	go func() {
		defer func() { ended <- recover() }()
		synctest.Test(t, func(t *testing.T) {
			bubble.Store(currentBubble())
			t.Cleanup(func() { time.Sleep(virtualTiming.settle) }) // the clock stops when the test ends, so let timers fire first
			test(t)
		})
	}()
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	var waits int64
	var busy, blocked time.Duration
	for {
		select {
		case panicked := <-ended:
			reportBubblePanic(t, r, panicked)
			return false
		case <-ticker.C:
		}
		if now := r.waits.Load(); now != waits {
			waits, busy, blocked = now, 0, 0
			continue
		}
		busy, blocked = busy+watchInterval, blocked+watchInterval
		if id, _ := bubble.Load().(string); !waitsForMutex(id) {
			blocked = 0
		}
		if blocked > 2*watchInterval { // the holder of the mutex is not just a goroutine outside the bubble
			return true
		}
		if busy > maxBusy {
			where := ""
			if p := r.current.Load(); p != nil {
				where = p.goroutines()
			}
			t.Errorf("kafkatest: the run hangs: it has made no progress for %v of real time. In virtual time, a loop must sleep or block, "+
				"and nothing may wait for a socket%s", maxBusy, where)
			return false
		}
	}
}

// reportBubblePanic turns the panic of synctest.Test, which would end the test binary, into a failure.
func reportBubblePanic(t *testing.T, r *Run, panicked any) {
	switch {
	case panicked == nil:
	case !strings.HasPrefix(fmt.Sprint(panicked), "deadlock:"):
		t.Errorf("kafkatest: cannot run in virtual time: %v; do not call Sweep inside synctest.Test", panicked)
	case !r.Crashed() && !t.Failed(): // a real crash would have ended the goroutines
		t.Error("kafkatest: the test leaks a goroutine, which is still blocked after the run; stop the test's own goroutines and close its clients")
	}
}

// goroutineHeader matches the first line of a stack trace in a bubble, and captures the goroutine's state and the bubble.
var goroutineHeader = regexp.MustCompile(`(?m)^goroutine \d+ [^\[\n]*\[(.*), synctest bubble (\d+)`)

func currentBubble() string {
	header := make([]byte, 200)
	if m := goroutineHeader.FindSubmatch(header[:runtime.Stack(header, false)]); m != nil {
		return string(m[2])
	}
	return ""
}

// waitsForMutex reports whether no goroutine of a bubble can run, and at least one waits for a mutex.
func waitsForMutex(bubble string) (found bool) {
	stacks := make([]byte, 1<<20)
	n := runtime.Stack(stacks, true)
	for ; n == len(stacks); n = runtime.Stack(stacks, true) {
		stacks = make([]byte, 2*n)
	}
	for _, m := range goroutineHeader.FindAllStringSubmatch(string(stacks[:n]), -1) {
		switch state := m[1]; {
		case m[2] != bubble || strings.Contains(state, "(durable)"):
		case strings.Contains(state, "Mutex."):
			found = true
		default:
			return false
		}
	}
	return found
}
