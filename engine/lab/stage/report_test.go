package stage_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/lab/stage"
)

func TestSummarize(t *testing.T) {
	report := func(seed, lost int, gap time.Duration) stage.Report {
		return stage.Report{
			Seed: seed, Acks: stage.AcksLeader, LongestGap: gap, Latencies: []time.Duration{gap / 2},
			NeverResumed: lost == 0,
			Acknowledged: 10, Refused: 1, Lost: lost, Doubled: 2, Unavailable: 3, RefusedButStored: 4,
		}
	}
	reports := []stage.Report{report(1, 0, 8*time.Second), report(2, 5, time.Second), report(3, 5, 2*time.Second)}

	assert.Equal(t, "acks=1 in 3 runs: 30 acknowledged, 3 refused, 10 lost, 6 doubled, 9 unavailable, "+
		"12 refused but stored; longest gap median 2s, max forever, and writes never resumed in 1 run; "+
		"latency median 1s, max 4s; worst seed 3",
		stage.Summarize(reports).String())

	assert.Contains(t, panicText(func() { stage.Summarize(nil) }), "0 reports")
	reports[2].Acks = stage.AcksAll
	assert.Contains(t, panicText(func() { stage.Summarize(reports) }), "reports of acks=1 and acks=all")
}
