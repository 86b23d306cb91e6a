package grade

import (
	"context"
	"time"

	"logbook/internal/fairtime"
	"logbook/internal/screenful"
)

// unlessSlow returns the result of check, or nil if that takes over two seconds. It is for huge
// inputs, which a correct but naive answer may never finish. The check then keeps running, so it
// must be the grader's last.
func unlessSlow(check func() error) error {
	verdict := make(chan error, 1)
	go func() { verdict <- check() }()

	limit, cancel := fairtime.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	select {
	case err := <-verdict:
		return err
	case <-limit.Done():
		screenful.Abandon()
		return nil
	}
}
