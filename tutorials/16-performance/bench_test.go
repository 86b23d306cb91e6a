package lesson

import (
	"slices"
	"testing"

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
		baseline := measure.Steady(1, func() { lab.Must(log.Append(small)) })
		b.ReportMetric(measure.Steady(64, func() { lab.Must(log.Append(small)) })/baseline, "x-writers")
		b.ReportMetric(1000*measure.Steady(1, func() { lab.Must(log.Append(batch...)) })/baseline, "x-batch")
	}
}
