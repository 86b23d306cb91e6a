package stage

import (
	"fmt"
	"time"

	"logbook/engine/internal/durations"
	"logbook/engine/internal/figure"
)

// Counts says what became of the records of a [Load]. Each was either acknowledged or refused.
type Counts struct {
	// Acknowledged records were confirmed to the producer.
	Acknowledged int `unit:"records"`
	// Refused records reached their delivery timeout, so the application got an error.
	Refused int `unit:"records"`
	// Lost records were acknowledged, and are not in the leader's log. Without a leader, they are on
	// no broker's disk.
	Lost int `unit:"records"`
	// Doubled records are read more than once, because a retry stored them again.
	Doubled int `unit:"records"`
	// Unavailable records were acknowledged and are not lost yet, but consumers cannot read them:
	// the partition has no leader, or they are above its high watermark.
	Unavailable int `unit:"records"`
	// RefusedButStored records are read although they were refused: an error does not say that a
	// write has failed.
	RefusedButStored int `unit:"records"`
}

func (c *Counts) add(other Counts) {
	c.Acknowledged += other.Acknowledged
	c.Refused += other.Refused
	c.Lost += other.Lost
	c.Doubled += other.Doubled
	c.Unavailable += other.Unavailable
	c.RefusedButStored += other.RefusedButStored
}

// describe leaves out the rare outcomes that did not occur.
func (c Counts) describe() string {
	text := fmt.Sprintf("%d acknowledged, %d refused, %d lost, %d doubled",
		c.Acknowledged, c.Refused, c.Lost, c.Doubled)
	if c.Unavailable > 0 {
		text += fmt.Sprintf(", %d unavailable", c.Unavailable)
	}
	if c.RefusedButStored > 0 {
		text += fmt.Sprintf(", %d refused but stored", c.RefusedButStored)
	}
	return text
}

// Report is the result of one [Load].
type Report struct {
	Seed int
	Acks Acks
	Counts
	// LongestGap is the longest time for which one partition acknowledged nothing. Without a fault,
	// it is about the time between two records of a partition.
	LongestGap time.Duration `endless:"NeverResumed"`
	// NeverResumed says that a partition ended in an outage from which the cluster does not recover by
	// itself. That gap counts only up to the call of Stop, and tables and charts show it as endless.
	NeverResumed bool
	// Latencies has the time from each acknowledged record's creation to its acknowledgment,
	// including any retries, in the order of the records.
	Latencies Durations
}

// String describes the report in one line.
func (r Report) String() string {
	gap := durations.Format(r.LongestGap)
	if r.NeverResumed {
		gap += ", and writes never resumed"
	}
	return fmt.Sprintf("%s: %s; longest gap %s; latency %s",
		r.Acks.Setting(), r.describe(), gap, durations.Describe(r.Latencies))
}

func (r Report) wholeGap() time.Duration {
	if r.NeverResumed {
		return Forever
	}
	return r.LongestGap
}

// Summary is the total of several reports, such as those of a [Sweep].
type Summary struct {
	Acks Acks
	Counts
	LongestGaps  Durations // one for each report; Forever if writes never resumed
	NeverResumed int       `unit:"runs"`
	Latencies    Durations
	// WorstSeed is the seed that lost the most records. Among equals, it is the one with the
	// longest gap.
	WorstSeed int
}

// Summarize adds up reports. It panics if there are none, or if their acks settings differ.
func Summarize(reports []Report) Summary {
	if len(reports) == 0 {
		panic("stage: cannot summarize 0 reports; pass the results of Sweep")
	}

	worst := reports[0]
	sum := Summary{Acks: worst.Acks}
	for _, r := range reports {
		if r.Acks != sum.Acks {
			panic(fmt.Sprintf("stage: cannot summarize reports of %s and %s; "+
				"make a summary for each setting", sum.Acks.Setting(), r.Acks.Setting()))
		}

		sum.add(r.Counts)
		sum.LongestGaps = append(sum.LongestGaps, r.wholeGap())
		sum.Latencies = append(sum.Latencies, r.Latencies...)
		if r.NeverResumed {
			sum.NeverResumed++
		}

		if r.Lost > worst.Lost || r.Lost == worst.Lost && r.wholeGap() > worst.wholeGap() {
			worst = r
		}
	}
	sum.WorstSeed = worst.Seed
	return sum
}

// String describes the summary in one line.
func (s Summary) String() string {
	gaps := durations.Describe(s.LongestGaps)
	if s.NeverResumed > 0 {
		gaps += ", and writes never resumed in " + figure.Count(int64(s.NeverResumed), "run")
	}
	return fmt.Sprintf("%s in %s: %s; longest gap %s; latency %s; worst seed %d",
		s.Acks.Setting(), figure.Count(int64(len(s.LongestGaps)), "run"), s.describe(),
		gaps, durations.Describe(s.Latencies), s.WorstSeed)
}
