// Package schedule provides a serial executor, timers, a countdown latch, a bounded parallel loop,
// and waits that end with a context. The broker uses serial executors in place of locks: for
// example, all work for one consumer group runs on the same executor.
package schedule

import "sync"

// Serial runs functions one at a time in FIFO order. It uses a goroutine only while its queue is not empty.
type Serial struct {
	// Run starts its argument on a new goroutine. It returns false without doing so if the broker is closing.
	Run func(func()) bool

	mu      sync.Mutex
	queue   []func()
	running bool
}

// Do queues f.
func (s *Serial) Do(f func()) { s.DoOn(s.Run, f) }

// DoOn is like Do, but if the executor is idle, it starts the goroutine that runs the queue with startWorker instead of
// s.Run.
func (s *Serial) DoOn(startWorker func(func()) bool, f func()) {
	s.mu.Lock()
	s.queue = append(s.queue, f)
	start := !s.running
	s.running = true
	s.mu.Unlock()
	if start && !startWorker(s.drain) {
		// The broker is closing, so no worker was started. Run the queue on the calling goroutine, so that pending requests
		// still get an error response.
		s.drain()
	}
}

func (s *Serial) drain() {
	for {
		s.mu.Lock()
		if len(s.queue) == 0 {
			s.running = false
			s.mu.Unlock()
			return
		}
		f := s.queue[0]
		s.queue[0] = nil // drop the reference, so that the function can be garbage collected
		s.queue = s.queue[1:]
		s.mu.Unlock()
		f()
	}
}
