package kafkatest

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/internal/durations"
)

// Forever is the delay of a record that was never handled. It is longer than any other duration.
const Forever = durations.Forever

// A Report says how a service handled the records of a [Load]. Its durations have the type of
// [logbook/engine/lab/stage.Durations]: Delays.Quantile(0.99) is the 99th percentile.
type Report struct {
	// Acknowledged records were written by the load.
	Acknowledged int `unit:"records"`
	// Lost records were never handled, although the group has committed past them.
	Lost int `unit:"records"`
	// Doubled records were handled more than once.
	Doubled int `unit:"records"`
	// Rebalances is the number of generations, or epochs in KIP-848, by which the group advanced.
	Rebalances int
	// LongestGaps has, for each partition, the longest time in which none of its records was handled
	// for the first time. Without a fault, that is about the time between two of them.
	LongestGaps durations.Set
	// Delays has the time from each record's creation until it was first handled, or [Forever].
	Delays durations.Set
}

// newReport needs the lock of the cluster's ledger.
func (l *Load) newReport() Report {
	report := Report{
		Acknowledged: len(l.records),
		Rebalances:   int(l.c.ledger.generations[l.group]) - l.rebalances,
	}

	progress := make([][]time.Time, min(l.partitions, len(l.records)))
	for _, r := range l.records {
		if r.handled == nil {
			report.Lost++
			report.Delays = append(report.Delays, Forever)
			continue
		}
		if len(r.handled) > 1 {
			report.Doubled++
		}
		report.Delays = append(report.Delays, r.handled[0].Sub(r.created))
		progress[r.partition] = append(progress[r.partition], r.handled[0])
	}

	for _, times := range progress {
		report.LongestGaps = append(report.LongestGaps, longestGap(l.began, times))
	}
	return report
}

func longestGap(previous time.Time, times []time.Time) (longest time.Duration) {
	if times == nil {
		return Forever
	}

	slices.SortFunc(times, time.Time.Compare)
	for _, t := range times {
		longest, previous = max(longest, t.Sub(previous)), t
	}
	return longest
}

// Summarize adds up the counts of reports, and joins their durations.
func Summarize(reports []Report) (sum Report) {
	for _, r := range reports {
		sum.Acknowledged += r.Acknowledged
		sum.Lost += r.Lost
		sum.Doubled += r.Doubled
		sum.Rebalances += r.Rebalances
		sum.LongestGaps = append(sum.LongestGaps, r.LongestGaps...)
		sum.Delays = append(sum.Delays, r.Delays...)
	}
	return sum
}

// String describes the report in one line.
func (r Report) String() string {
	return fmt.Sprintf("%d acknowledged, %d lost, %d doubled; rebalances %d; longest gap %s; delay %s",
		r.Acknowledged, r.Lost, r.Doubled, r.Rebalances,
		durations.Describe(r.LongestGaps), durations.Describe(r.Delays))
}
