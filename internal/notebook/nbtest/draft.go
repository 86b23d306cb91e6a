package nbtest

import "context"

// A Draft compiles and vets a notebook's code while the kernel runs it. Those checks take most of
// the time of Write, and do not depend on the outputs.
type Draft struct {
	path     string
	cancel   context.CancelFunc
	done     chan struct{}
	accepted acceptedCode
}

// acceptedCode holds the code that the compiler or vet has accepted, after the name of the check.
type acceptedCode map[string]bool

// StartDraft starts the checks.
func StartDraft(ctx context.Context, path string) *Draft {
	ctx, cancel := context.WithCancel(ctx)
	d := &Draft{path: path, cancel: cancel, done: make(chan struct{}), accepted: acceptedCode{}}
	n, _, err := openAs(path, Existing)

	go func() {
		defer close(d.done)
		if err == nil {
			_, _, _ = generate(ctx, n, d.accepted) // Write reports what is wrong
		}
	}()
	return d
}

// Wait waits for the checks to end.
func (d *Draft) Wait() { <-d.done }

// Stop ends the checks early.
func (d *Draft) Stop() {
	d.cancel()
	d.Wait()
}

// Write is like the function Write, but does not repeat the checks that have passed.
func (d *Draft) Write(ctx context.Context) (Result, error) {
	d.Wait()
	return writeWith(ctx, d.path, Existing, d.accepted)
}
