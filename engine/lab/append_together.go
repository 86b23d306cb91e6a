package lab

import (
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/commitlog"
)

// AppendTogether measures group commit. For 200 ms, the given number of goroutines append single records to a new log,
// each waiting for its acknowledgement. It returns the total records per second and the mean records per fsync.
func AppendTogether(writers int) (perSecond, perSync float64) {
	log := Must(commitlog.Open(Fresh("writers"), commitlog.Options{}))
	defer log.Close()
	var stored atomic.Int64
	var group sync.WaitGroup
	began := time.Now()
	for range writers {
		group.Go(func() {
			for time.Since(began) < 200*time.Millisecond {
				Must(log.Append(Values("DTW to LAS")...))
				stored.Add(1)
			}
		})
	}
	group.Wait()
	n := float64(stored.Load())
	return n / time.Since(began).Seconds(), n / float64(log.Stats().Syncs)
}
