package kafkatest

import (
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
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

// An obstacle keeps a run from finishing in virtual time.
type obstacle string

const (
	mutexObstacle  obstacle = "the virtual clock cannot advance while a goroutine waits for a mutex"
	socketObstacle obstacle = "the service or the test needs sockets"
	busyObstacle   obstacle = "it has made no progress for 20s of real time"
	panicObstacle  obstacle = "cannot finish the run in virtual time"
)

const clockAdvice = "In virtual time, a loop must sleep or block, and nothing may wait for a socket; " +
	"otherwise leave Options.InMemory off"

// startSignalHandling makes the runtime create its channels for signals outside any bubble.
// Otherwise a service that calls signal.Notify would crash the test binary.
var startSignalHandling = sync.OnceFunc(func() {
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGALRM)
	signal.Stop(c)
})

// runInBubble runs test in virtual time. If it meets an obstacle, it abandons the bubble.
func runInBubble(t *testing.T, r *Run, test func(t *testing.T)) obstacle {
	if currentBubble() != "" {
		t.Fatal("kafkatest: cannot run in virtual time; do not call Sweep inside synctest.Test")
	}
	defer r.abandoned.Store(true)

	found, where := watchBubble(t, &r.waits, r.needsSockets, test)
	switch found {
	case busyObstacle:
		if p := r.current.Load(); p != nil {
			where = p.goroutines()
		}
		t.Errorf("kafkatest: the run hangs: %s. %s%s", found, clockAdvice, where)
	case panicObstacle:
		t.Errorf("kafkatest: %s: %s", found, where)
	default:
		return found
	}
	return ""
}

// watchBubble runs test in a bubble, until it ends or meets an obstacle, of which it also returns
// the details. progress must grow as long as the virtual clock advances.
func watchBubble(t *testing.T, progress *atomic.Int64, needsSockets <-chan struct{}, test func(t *testing.T)) (obstacle, string) {
	startSignalHandling()

	var bubble atomic.Value
	var finished atomic.Bool
	ended := make(chan any, 1)
	go func() {
		defer func() { ended <- recover() }()
		synctest.Test(t, func(t *testing.T) {
			bubble.Store(currentBubble())
			t.Cleanup(func() {
				time.Sleep(virtualTiming.settle) // the clock stops when the test ends, so let timers fire first
				finished.Store(true)
			})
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
			// Goroutines that outlive the test are no failure, since they would end with their process.
			if panicked != nil && !finished.Load() {
				return panicObstacle, fmt.Sprint(panicked)
			}
			return "", ""
		case <-needsSockets:
			return socketObstacle, ""
		case <-ticker.C:
		}
		if now := progress.Load(); now != waits {
			waits, busy, blocked = now, 0, 0
			continue
		}
		busy, blocked = busy+watchInterval, blocked+watchInterval
		id, _ := bubble.Load().(string)
		found, waiters := findObstacle(id)
		if found == "" {
			blocked = 0
		}
		if blocked > 2*watchInterval { // the holder of the mutex is not just a goroutine outside the bubble
			return found, waiters
		}
		if busy > maxBusy {
			return busyObstacle, ""
		}
	}
}

// goroutineHeader matches the first line of a stack trace in a bubble, and captures the goroutine's state and the bubble.
var goroutineHeader = regexp.MustCompile(`(?m)^goroutine \d+ [^\[\n]*\[(.*), synctest bubble (\d+)`)

// mutexCaller captures the function that called into package sync, and its file and line.
var mutexCaller = regexp.MustCompile(`(?:\n(?:internal/)?sync\..*\n.*)+\n(.*)\(.*\n\t(.*:\d+)`)

func currentBubble() string {
	header := make([]byte, 200)
	if m := goroutineHeader.FindSubmatch(header[:runtime.Stack(header, false)]); m != nil {
		return string(m[2])
	}
	return ""
}

// findObstacle returns what has stopped a bubble's clock, or "" if the bubble may go on by itself.
// waiters has a line for each function that waits for a mutex, each after a newline.
func findObstacle(bubble string) (found obstacle, waiters string) {
	stacks := make([]byte, 1<<20)
	n := runtime.Stack(stacks, true)
	for ; n == len(stacks); n = runtime.Stack(stacks, true) {
		stacks = make([]byte, 2*n)
	}

	var locks, listens, waits bool
	for stack := range strings.SplitSeq(string(stacks[:n]), "\n\n") {
		switch m := goroutineHeader.FindStringSubmatch(stack); {
		case m == nil || m[2] != bubble || strings.Contains(m[1], "(durable)"):
		case strings.Contains(m[1], "Mutex."):
			locks = true
			if caller := mutexCaller.FindStringSubmatch(stack); caller != nil {
				waiters += fmt.Sprintf("\n  in %s at %s", caller[1], caller[2])
			}
		case !strings.Contains(m[1], "IO wait"):
			return "", ""
		case strings.Contains(stack, ").Accept("):
			listens = true
		default:
			waits = true
		}
	}

	switch {
	case listens:
		return socketObstacle, ""
	case locks && !waits:
		return mutexObstacle, waiters
	}
	return "", ""
}
