package kafka

import (
	"bufio"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/admission"
	"logbook/engine/service"
)

// responseQueue writes a connection's responses in request order. The goroutine that completes the head of the queue
// writes it, along with any complete responses behind it, which usually avoids a handoff to another goroutine.
type responseQueue struct {
	c *conn
	w *bufio.Writer // owned by the goroutine that is currently writing responses, which flushes it when done

	mu      sync.Mutex
	changed sync.Cond          // signaled after each written response
	pending []*pendingResponse // unwritten responses, in request order
	bytes   int64              // total size of the encoded responses in pending
	writing bool               // true while a goroutine is writing the responses that are ready
	failed  error              // the error that closed the connection; set only by the goroutine that is writing
}

// pendingResponse is an entry of a responseQueue.
type pendingResponse struct {
	frame       [][]byte // nil if there is no response, as with acks=0
	size        int64    // size of frame in bytes
	borrowed    []service.Fetched
	held        int64 // bytes to release from the memory budget once the response is written
	requestSize int
	fatal       error // if not nil, the connection closes after this response

	complete bool
	written  bool // the response has been written or discarded
}

// maxPipelined limits the number of in-flight requests on a connection.
const maxPipelined = 64

func newResponseQueue(c *conn) *responseQueue {
	r := &responseQueue{c: c, w: bufio.NewWriterSize(c.slot.Writer(deadlineIO{c}), 64<<10)}
	r.changed.L = &r.mu
	return r
}

// enqueue reserves the next position in the queue. It blocks while the queue is full.
func (r *responseQueue) enqueue(s *pendingResponse) {
	r.c.slot.Begin()
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.pending) >= maxPipelined {
		r.changed.Wait()
	}
	r.pending = append(r.pending, s)
}

// encode serializes resp into s and charges it to the memory budget.
func (r *responseQueue) encode(s *pendingResponse, h header, resp kmsg.Response) error {
	frame, fetched, err := encodeResponse(h, resp)
	if err != nil {
		return err
	}
	s.frame, s.size = frame, int64(totalSize(frame))
	r.c.f.cfg.Memory.Use(s.size - int64(fetched)) // exclude the fetched records, which are already charged to the memory budget
	s.held += s.size
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bytes += s.size
	return nil
}

// write marks a response as ready and blocks until it has been written.
func (r *responseQueue) write(s *pendingResponse) error {
	if r.markComplete(s) {
		r.writeLoop()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for !s.written {
		r.changed.Wait()
	}
	return r.failed
}

// writeAsync marks a response as ready and sends it without blocking the caller. If inline is true, it first tries a
// non-blocking write on the calling goroutine. A new goroutine writes whatever remains.
func (r *responseQueue) writeAsync(s *pendingResponse, inline bool) {
	if !r.markComplete(s) {
		return
	}
	written := (s.frame == nil && s.fatal == nil) || (inline && r.c.tryWrite(s))
	if !written || r.dequeue(s, s.fatal) {
		go r.writeLoop()
	}
}

// markComplete marks a response as ready to send, and reports whether the calling goroutine must write it.
func (r *responseQueue) markComplete(s *pendingResponse) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.complete = true
	if r.writing || r.pending[0] != s { // the goroutine that writes the earlier responses will write this one too
		return false
	}
	r.writing = true
	return true
}

// writeLoop writes queued responses until it reaches one that is not ready yet.
func (r *responseQueue) writeLoop() {
	for more := true; more; {
		r.mu.Lock()
		s, queuedBytes := r.pending[0], max(1, r.bytes)
		last := len(r.pending) == 1 || !r.pending[1].complete // flush if no further response is ready
		r.mu.Unlock()
		err := r.failed
		if err == nil {
			err = r.send(s, queuedBytes, last)
		}
		more = r.dequeue(s, err)
	}
}

// send writes one response to the connection, and flushes if last is true. queuedBytes is the total size of the
// connection's unsent responses, for memory accounting.
func (r *responseQueue) send(s *pendingResponse, queuedBytes int64, last bool) error {
	if s.frame != nil {
		r.c.slot.Hold(admission.Out, queuedBytes)
		for _, p := range s.frame {
			if err := r.c.writeBuffer(r.w, p, s.borrowed); err != nil {
				return err
			}
		}
	}
	if last || s.fatal != nil {
		defer r.c.slot.Hold(admission.Out, 0)
		if err := r.w.Flush(); err != nil {
			return err
		}
	}
	return s.fatal
}

// dequeue removes s from the head of the queue, releases its memory, and reports whether the next response is complete.
// A non-nil err closes the connection.
func (r *responseQueue) dequeue(s *pendingResponse, err error) (more bool) {
	c := r.c
	c.f.cfg.Memory.Give(s.held)
	c.inFlight.Give(min(int64(s.requestSize), maxInFlightBytes))
	c.slot.End()
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil && r.failed == nil {
		r.failed = err
		c.net.Close() // closing the socket also stops the goroutine that reads requests
	}
	r.bytes -= s.size
	s.frame, s.written = nil, true
	r.pending[0] = nil
	r.pending = r.pending[1:]
	r.writing = len(r.pending) > 0 && r.pending[0].complete
	r.changed.Broadcast()
	return r.writing
}

// waitEmpty blocks until the queue is empty, and returns the error that closed the connection, if any.
func (r *responseQueue) waitEmpty() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.pending) > 0 {
		r.changed.Wait()
	}
	return r.failed
}
