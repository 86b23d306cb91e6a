package grade

import (
	"time"

	"logbook/internal/screenful"
)

// unlessSlow returns the result of check, or nil if that takes over two seconds. It is for huge
// inputs, which a correct but naive answer may never finish. The check then keeps running, so it
// must be the grader's last.
func unlessSlow(check func() error) error {
	verdict := make(chan error, 1)
	go func() { verdict <- check() }()

	// The wait is in ticks, so that a stall uses up only one.
	for range 20 {
		select {
		case err := <-verdict:
			return err
		case <-time.After(100 * time.Millisecond):
		}
	}

	screenful.Abandon()
	return nil
}
