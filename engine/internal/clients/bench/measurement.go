package bench

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"logbook/internal/fairtime"
)

// Result is the result of one measurement.
type Result struct {
	What      string        `json:"what"`
	Records   int64         `json:"records"`
	Seconds   float64       `json:"seconds"`
	PerSecond float64       `json:"records_per_second"`
	Megabytes float64       `json:"megabytes_per_second"`
	P50       time.Duration `json:"p50_ns"`
	P99       time.Duration `json:"p99_ns"`
	P999      time.Duration `json:"p999_ns"`
	CPU       float64       `json:"cpu_us_per_record"` // CPU time of this process only
	OfRelay   float64       `json:"of_relay,omitempty"`

	// Within lists the latency at each of several percentiles.
	Within []Percentile `json:"within,omitempty"`

	// Unfinished counts the batches that were due, but have no latency.
	Unfinished float64 `json:"-"`
}

// A Percentile is the time within which a share of the batches finished.
type Percentile struct {
	Percent float64       `json:"percent"`
	Time    time.Duration `json:"ns"`
}

// measurement records the throughput within a fixed time window. Its latencies also include the
// batches that complete after the window, or a stall at the end would go unnoticed.
type measurement struct {
	start, end time.Time
	records    atomic.Int64
	mu         sync.Mutex
	times      *hdrhistogram.Histogram
	cpu        time.Duration // process CPU time at the end of the warm-up

	endCPU   func() time.Duration // process CPU time at the end of the window
	sent     atomic.Int64         // batches, including those of the warm-up
	unsent   float64              // batches that were due; an impossible rate overflows an int64
	finished atomic.Int64         // records, including those outside the window
}

// observe records the latency of a batch that has just completed, measured from the batch's scheduled send time.
func (c *measurement) observe(records int, due time.Time) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()

	c.finished.Add(int64(records))
	if now.Before(c.start) {
		return
	}
	if !now.After(c.end) {
		c.records.Add(int64(records))
	}
	_ = c.times.RecordValue(max(1, int64(now.Sub(due)))) // fails only above maxLatency
}

const maxLatency = 30 * 24 * time.Hour

func (b *Workload) startMeasurement() *measurement {
	from := time.Now().Add(b.WarmUp)
	c := &measurement{start: from, end: from.Add(b.Duration), times: hdrhistogram.New(1, int64(maxLatency), 3)}
	time.AfterFunc(b.WarmUp, func() {
		used := fairtime.CPUTime()
		c.mu.Lock()
		c.cpu = used
		c.mu.Unlock()
	})

	c.endCPU = sync.OnceValue(fairtime.CPUTime)
	time.AfterFunc(time.Until(c.end), func() { c.endCPU() })
	return c
}

// inFlight returns the number of batches that were sent, but not yet observed.
func (b *Workload) inFlight(c *measurement) int64 {
	return max(0, c.sent.Load()-c.finished.Load()/int64(b.Batch))
}

func (b *Workload) result(what string, c *measurement) Result {
	used := c.endCPU()
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.records.Load()
	took := min(time.Since(c.start), c.end.Sub(c.start)).Seconds()
	r := Result{What: what, Records: n, Seconds: took, PerSecond: float64(n) / took}
	r.Megabytes = r.PerSecond * float64(b.Size) / 1e6
	r.Unfinished = c.unsent + float64(b.inFlight(c))
	at := func(p float64) time.Duration { return time.Duration(c.times.ValueAtPercentile(p)) }
	r.P50, r.P99, r.P999 = at(50), at(99), at(99.9)
	for _, p := range []float64{10, 50, 90, 99, 99.9, 100} {
		r.Within = append(r.Within, Percentile{p, at(p)})
	}
	if n > 0 {
		r.CPU = float64((used - c.cpu).Microseconds()) / float64(n)
	}
	return r
}
