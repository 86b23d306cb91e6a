package measure

import (
	"slices"
	"sync"
	"time"

	"logbook/engine/internal/durations"
)

// Times holds latencies. [Loop] and [Schedule] return them in ascending order.
type Times []time.Duration

// At returns the shortest of the times that the given part of them do not exceed: At(0.99) is the
// 99th percentile. Without any time, it returns 0.
func (t Times) At(part float64) time.Duration {
	if len(t) == 0 {
		return 0
	}
	return durations.Set(t).Quantile(min(part, 1))
}

// Loop runs a closed-loop load for d: each worker calls fn repeatedly. It returns the throughput and the latencies.
func Loop(workers int, d time.Duration, fn func(worker int)) (perSecond float64, times Times) {
	var mu sync.Mutex
	var group sync.WaitGroup
	began := time.Now()
	for w := range workers {
		group.Go(func() {
			var mine Times
			for time.Since(began) < d {
				start := time.Now()
				fn(w)
				mine = append(mine, time.Since(start))
			}
			mu.Lock()
			defer mu.Unlock()
			times = append(times, mine...)
		})
	}
	group.Wait()
	perSecond = float64(len(times)) / time.Since(began).Seconds()
	slices.Sort(times)
	return perSecond, times
}

// Schedule runs an open-loop load for d: it calls fn at the given rate per second, without waiting for earlier calls.
// Latency is measured from the intended start time, which avoids coordinated omission.
func Schedule(rate float64, d time.Duration, fn func()) (times Times) {
	times = make(Times, int(rate*d.Seconds()))
	var group sync.WaitGroup
	began := time.Now()
	for i := range times {
		due := began.Add(time.Duration(float64(i) / rate * float64(time.Second)))
		time.Sleep(time.Until(due))
		group.Go(func() {
			fn()
			times[i] = time.Since(due)
		})
	}
	group.Wait()
	slices.Sort(times)
	return times
}
