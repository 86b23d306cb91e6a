package conformance

import (
	"context"
	"reflect"
	"runtime"
	"sync"
	"time"

	"logbook/engine/record"
	"logbook/engine/stream"
)

const (
	loopTopic    = "events"
	loopConsumer = "worker"
	noCrash      = -1

	// slowHandler is how long a worker spends on the record at which it crashes, so that a loop
	// that does not wait for its workers commits first. A correct loop passes with any value.
	slowHandler = 20 * time.Millisecond
)

// simulatedCrash is the panic value that simulates a crash of the consumer under test.
type simulatedCrash struct{}

// A process is one life of a consumer loop.
//
// On the loop's own goroutine, a crash is a panic, which also exposes a deferred commit. A panic on
// a worker goroutine could not be recovered, and ending the worker could deadlock the loop. So there
// the loop runs on, and whatever it handles or commits after the crash is discarded.
type process struct {
	client  *stream.Client
	crashAt int64

	mu        sync.Mutex
	handled   map[int64]bool
	dead      bool  // a worker has crashed, or the loop has ended
	committed int64 // when a worker crashed
	err       error // from reading committed
}

// runProcess runs loop with a new consumer, and returns the offsets that it handled.
func runProcess(client *stream.Client, loop consumerLoop, crashAt int64) (map[int64]bool, error) {
	ctx := context.Background()
	c, err := client.Consumer(ctx, stream.ConsumerOptions{ID: loopConsumer, Topic: loopTopic})
	if err != nil {
		return nil, err
	}
	p := &process{client: client, crashAt: crashAt, handled: map[int64]bool{}}
	catchCrash(func() { loop(c, p.handle) })

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead && p.err == nil {
		atCrash := map[stream.Partition]int64{{Topic: loopTopic}: p.committed}
		p.err = client.SetOffsets(ctx, loopConsumer, atCrash)
	}
	p.dead = true
	return p.handled, p.err
}

func (p *process) handle(r record.Record) {
	if r.Offset == p.crashAt {
		if insideCatchCrash() {
			panic(simulatedCrash{})
		}
		time.Sleep(slowHandler)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.dead:
	case r.Offset == p.crashAt:
		p.dead = true
		p.committed, _, p.err = p.client.Committed(context.Background(), loopConsumer, loopTopic, 0)
	default:
		p.handled[r.Offset] = true
	}
}

func catchCrash(f func()) {
	defer func() {
		if cause := recover(); cause != nil && cause != any(simulatedCrash{}) {
			panic(cause)
		}
	}()
	f()
}

// insideCatchCrash reports whether catchCrash is on the calling goroutine's stack.
func insideCatchCrash() bool {
	name := runtime.FuncForPC(reflect.ValueOf(catchCrash).Pointer()).Name()
	for depth := 1; ; depth++ {
		pc, _, _, ok := runtime.Caller(depth)
		if !ok {
			return false
		}
		if runtime.FuncForPC(pc).Name() == name {
			return true
		}
	}
}
