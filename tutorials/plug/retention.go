package plug

import (
	"fmt"
	"slices"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/tutorials/grade"
	"logbook/tutorials/internal/graded"
)

// Retention has the engine delete the segments that lesson 04's function chooses, from a log of 600 flights in segments
// of 16 KiB. A consumer that is keep bytes behind then tries to read its next record.
func Retention(expired func(sizes []int64, keep int64) int, keep int64) Verdict {
	return Judge(expired, graded.Experiment(expired, grade.Retention, func(name string) Verdict {
		dir := lab.Fresh("04-retention")
		log := lab.Must(commitlog.Open(dir, commitlog.Options{SegmentBytes: 16 << 10, Sync: commitlog.SyncOS}))
		defer log.Close()
		var starts []int64 // the number of bytes in front of each record
		for _, flight := range lab.Departures(0, 600) {
			starts = append(starts, log.Bytes())
			lab.Must(log.Append(flight))
		}
		behind, _ := slices.BinarySearch(starts, log.Bytes()-keep)
		consumer := min(int64(behind), log.EndOffset()-1)

		segments := lab.Must(commitlog.Inspect(nil, dir)).Segments
		var sizes []int64
		for _, s := range segments {
			sizes = append(sizes, s.Used)
		}
		call := fmt.Sprintf("%s(%v, %d)", name, sizes, keep)
		n := Call(call, func() int { return expired(slices.Clone(sizes), keep) })
		switch {
		case n < 0 || n > len(sizes):
			Stop("%s returns %d, but there are %d segments", call, n, len(sizes))
		case n == len(sizes):
			Stop("%s returns %d, which would delete the active segment", call, n)
		}
		lab.Check(log.AdvanceLogStart(segments[n].Base))
		Notef("%d of %d segments are deleted; offsets %d to %d remain, in %d bytes", n, len(sizes), log.StartOffset(), log.EndOffset()-1, log.Bytes())

		if _, err := log.Read(consumer); err != nil {
			return Damage("a consumer at offset %d is within the %d bytes, but %d of its records are gone", consumer, keep, log.StartOffset()-consumer)
		}
		if surplus := lab.Must(log.Retain(commitlog.Retention{Bytes: max(keep, 1)})); surplus > 0 {
			return Damage("disk space is wasted: the engine's own retention deletes %d more", surplus)
		}
		return OK("a consumer at offset %d reads on, and no more segments could have been deleted", consumer)
	}))
}
