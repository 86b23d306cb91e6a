// Package closing implements Close methods that several goroutines, and callbacks, may call.
package closing

import (
	"errors"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
)

// Once closes something once, and makes every caller wait for that. The zero value is ready to use.
type Once struct {
	init       sync.Once
	done       chan struct{}
	unreported error // the result of closing in the background; set before done is closed
}

// Do returns the result of closeFn on the first call. Later calls wait for closeFn to finish, and
// return errClosed.
//
// callbacks, which may be nil, are those that closeFn waits for. A call from one of them cannot
// wait in turn. If it is the first, closeFn runs in the background, and later calls add its error
// to errClosed.
func (o *Once) Do(callbacks *Callbacks, errClosed error, closeFn func() error) error {
	first := false
	o.init.Do(func() {
		first = true
		o.done = make(chan struct{})
	})

	switch reentrant := callbacks.includeCaller(); {
	case first && reentrant:
		go func() {
			defer close(o.done)
			o.unreported = closeFn()
		}()
		return nil
	case first:
		defer close(o.done)
		return closeFn()
	case reentrant:
		return errClosed
	}

	<-o.done
	if o.unreported != nil {
		return errors.Join(errClosed, o.unreported)
	}
	return errClosed
}

// Callbacks counts the application's callbacks that are running. The zero value is ready to use.
type Callbacks struct{ running atomic.Int64 }

// Call runs a callback, and counts it in each of the sets meanwhile.
func Call(callback func(), sets ...*Callbacks) {
	for _, c := range sets {
		c.running.Add(1)
	}
	defer func() {
		for _, c := range sets {
			c.running.Add(-1)
		}
	}()

	callback()
}

// includeCaller reports whether one of c is running and the calling goroutine is inside Call.
// Close has no argument that could say so, which leaves the stack. The count alone would let
// other goroutines skip the wait whenever a callback happens to run.
func (c *Callbacks) includeCaller() bool {
	if c == nil || c.running.Load() == 0 {
		return false
	}

	call := runtime.FuncForPC(reflect.ValueOf(Call).Pointer()).Name()
	for depth := 0; ; depth++ {
		pc, _, _, ok := runtime.Caller(depth)
		if !ok {
			return false
		}
		if runtime.FuncForPC(pc).Name() == call {
			return true
		}
	}
}
