package lesson

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Patterns for the output of the cell in "Your code under load".
const (
	withinBound   = `longest wait: 20ms, bound of two flushes: 20ms\n--- PASS`
	returnedEarly = `(?s)too soon for its record to be durable.*--- SKIP`
	timedOut      = `(?s)commit under load: timed out after 10s.*--- SKIP`
	notStarted    = `(?s)NOT STARTED: write group\n.*--- SKIP`
)

func TestLongestWaitOnTheVirtualClock(t *testing.T) {
	for _, c := range []struct {
		name      string
		newCommit func(flush func()) func()
		want      string
	}{
		{"the solution", groupAnswer, withinBound},
		{"a flusher that never exits", backgroundFlusher, withinBound},
		{"a ticker", flushEvery(100 * time.Millisecond), `longest wait: 1[01]\dms,.*\n--- PASS`},
		{"a linger of a second", lingering, `longest wait: 2\.0\d*s,.*\n--- PASS`},
		{"the first caller serves all", firstCallerServesAll, `longest wait: 2\.0\d*s,.*\n--- PASS`},
		{"no sharing", oneAtATime, `longest wait: 2\.205s,.*\n--- PASS`},

		{"the placeholder", group, notStarted},
		{"the placeholder inside commit", commitWith(func() { group(nil) }), notStarted},

		{"never flushes", noCommit, returnedEarly},
		{"does not wait", func(flush func()) func() { return func() { go flush() } }, returnedEarly},
		{"joins the running flush", joinRunning, returnedEarly},
		{"a deadlock", commitWith(func() { select {} }), timedOut},
		{"polls forever", commitWith(pollForever), timedOut},
		{"a panic", commitWith(func() { panic("boom") }), `(?s)under load: panic.*boom.*--- SKIP`},
		{"a panic under load", panicInSecondCall, `panic: boom`},
	} {
		t.Run(c.name, func(t *testing.T) { checkLongestWait(t, c.newCommit, false, c.want) })
	}
}

// checkLongestWait matches the cell's output for an answer against want. Like the kernel, it uses
// a new process, since the answer may crash or leave goroutines running.
func checkLongestWait(t *testing.T, newCommit func(func()) func(), realClock bool, want string) {
	const childEnv = "MEASURE_LONGEST_WAIT"
	if os.Getenv(childEnv) != "" {
		reportLongestWait(t, newCommit, realClock)
		return
	}

	t.Parallel()
	only := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	cmd := exec.Command(os.Args[0], "-test.v", "-test.timeout=1m", "-test.run="+only)
	cmd.Env = append(os.Environ(), childEnv+"=1")
	out, _ := cmd.CombinedOutput() // want includes the verdict
	require.Regexp(t, want, string(out))
}

func commitWith(commit func()) func(func()) func() {
	return func(func()) func() { return commit }
}

func pollForever() {
	for {
		time.Sleep(time.Millisecond)
	}
}

func panicInSecondCall(flush func()) func() {
	var calls atomic.Int64
	return func() {
		if calls.Add(1) == 2 {
			panic("boom")
		}
		flush()
	}
}

func lingering(flush func()) func() {
	return groupAnswer(func() {
		time.Sleep(time.Second)
		flush()
	})
}

func backgroundFlusher(flush func()) func() {
	waiting := make(chan chan struct{}, 1000)
	go func() {
		for first := range waiting {
			flushWaiting(flush, waiting)
			close(first)
		}
	}()
	return func() { enqueueAndWait(waiting) }
}

func flushEvery(interval time.Duration) func(func()) func() {
	return func(flush func()) func() {
		waiting := make(chan chan struct{}, 1000)
		go func() {
			for range time.Tick(interval) {
				flushWaiting(flush, waiting)
			}
		}()
		return func() { enqueueAndWait(waiting) }
	}
}

func enqueueAndWait(waiting chan chan struct{}) {
	done := make(chan struct{})
	waiting <- done
	<-done
}

// firstCallerServesAll passes the grader, but its first caller flushes until nobody waits.
func firstCallerServesAll(flush func()) func() {
	var mu sync.Mutex
	var running bool
	var waiting []chan struct{}
	return func() {
		done := make(chan struct{})
		mu.Lock()
		waiting = append(waiting, done)
		if running {
			mu.Unlock()
			<-done
			return
		}

		running = true
		for len(waiting) > 0 {
			batch := waiting
			waiting = nil
			mu.Unlock()

			flush()
			for _, done := range batch {
				close(done)
			}
			mu.Lock()
		}
		running = false
		mu.Unlock()
	}
}
