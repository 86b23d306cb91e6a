package schedule

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// Each calls fn for each index in [0, n), with at most limit calls in flight. It starts no more calls after an error,
// and returns the error with the lowest index.
func Each(n, limit int, fn func(i int) error) error {
	var next atomic.Int64
	var failed atomic.Bool
	errs := make([]error, n)
	var work sync.WaitGroup
	for range min(limit, n) {
		work.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && !failed.Load(); i = int(next.Add(1)) - 1 {
				if errs[i] = fn(i); errs[i] != nil {
					failed.Store(true)
				}
			}
		})
	}
	work.Wait()
	return cmp.Or(errs...)
}
