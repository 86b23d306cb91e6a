package web

import (
	"context"
	"fmt"
	"time"

	"github.com/danielgtaylor/huma/v2"
)

// limiterWait is how long a request waits for its turn. It outlasts a running scan.
const limiterWait = 2 * scanTime

// limiter limits how many requests of one kind run at once.
type limiter struct {
	slots chan struct{}
	kind  string // plural
}

func newLimiter(limit int, kind string) limiter {
	return limiter{make(chan struct{}, limit), kind}
}

// acquire waits for a free slot, which the caller must release.
func (l limiter) acquire(ctx context.Context) error {
	select {
	case l.slots <- struct{}{}:
		return nil
	case <-time.After(limiterWait):
		return huma.Error429TooManyRequests(
			fmt.Sprintf("the limit of %d concurrent %s is reached; try again", cap(l.slots), l.kind))
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l limiter) release() { <-l.slots }
