package schedule

import (
	"context"
	"time"
)

// Sleep waits for d. If ctx is done first, it returns the error of ctx.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Await starts an asynchronous operation, and returns what that passes to done. If ctx is done
// first, it returns the error of ctx, and the operation goes on.
func Await[T any](ctx context.Context, begin func(done func(T, error))) (T, error) {
	var value, none T
	finished := make(chan error, 1)
	begin(func(v T, err error) {
		value = v
		finished <- err
	})

	select {
	case err := <-finished:
		return value, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// Interruptibly returns the result of f, or the error of ctx as soon as that is done. It is for
// work that cannot be canceled. f may still be running afterwards, so it must not use memory that
// the caller may reuse.
func Interruptibly[T any](ctx context.Context, f func() (T, error)) (T, error) {
	if err := ctx.Err(); err != nil {
		var none T
		return none, err
	}
	return Await(ctx, func(done func(T, error)) {
		go func() { done(f()) }()
	})
}
