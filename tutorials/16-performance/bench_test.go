package lesson

import (
	"slices"
	"testing"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/lab/measure"
	"logbook/engine/record"
)

// BenchmarkFsyncShare reports the fraction of an append that is spent in fsync.
func BenchmarkFsyncShare(b *testing.B) {
	fs := measure.NewTimed()
	log := openLog(b, commitlog.Options{FS: fs})
	fs.Spent()
	for b.Loop() {
		lab.Must(log.Append(small))
	}
	b.ReportMetric(float64(fs.Spent().Sync)/float64(b.Elapsed()), "fsync-share")
}

// BenchmarkSpeedup reports the throughput of 64 writers, and of batches of 1,000, relative to single appends.
func BenchmarkSpeedup(b *testing.B) {
	log := openLog(b, commitlog.Options{})
	batch := slices.Repeat([]record.Record{small}, 1000)
	for b.Loop() {
		baseline := steadyRate(1, func() { lab.Must(log.Append(small)) })
		b.ReportMetric(steadyRate(64, func() { lab.Must(log.Append(small)) })/baseline, "x-writers")
		b.ReportMetric(1000*steadyRate(1, func() { lab.Must(log.Append(batch...)) })/baseline, "x-batch")
	}
}

// steadyRate returns the calls of fn per second: the median of five short runs after a warm-up.
func steadyRate(workers int, fn func()) float64 {
	var runs []float64
	for range 6 {
		perSecond, _ := measure.Loop(workers, 60*time.Millisecond, func(int) { fn() })
		runs = append(runs, perSecond)
	}
	return slices.Sorted(slices.Values(runs[1:]))[2]
}
