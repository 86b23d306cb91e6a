package stage_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/lab"
	"logbook/engine/lab/stage"
)

func measureFailover(s *stage.Stage) stage.Report { return underLoad(s, stage.AcksAll, killLeader) }

func TestEachSeedOfASweepCanBeRepeated(t *testing.T) {
	reports := stage.Sweep(6, stage.Options{Seed: 254}, measureFailover)
	require.Len(t, reports, 6)

	gaps := map[time.Duration]bool{}
	for i, report := range reports {
		assert.Equal(t, 254+i, report.Seed)
		assert.Equal(t, measureFailover(stage.Open(stage.Options{Seed: report.Seed})), report)
		assert.Zero(t, report.Lost)
		gaps[report.LongestGap] = true
	}
	assert.Len(t, gaps, 6, "each seed is another run")
}

func TestCallersRandomNumbersChangeNoLatency(t *testing.T) {
	s := stage.Open(stage.Options{Seed: 3})
	draw := s.Rand().Uint64()

	assert.Equal(t, measureFailover(stage.Open(stage.Options{Seed: 3})), measureFailover(s))
	assert.Equal(t, draw, stage.Open(stage.Options{Seed: 3}).Rand().Uint64())
	assert.NotEqual(t, draw, stage.Open(stage.Options{Seed: 4}).Rand().Uint64())
}

func TestSweepNamesItsLowestFailingSeed(t *testing.T) {
	third := stage.Open(stage.Options{Seed: 3}).Rand().Uint64()
	fourth := stage.Open(stage.Options{Seed: 4}).Rand().Uint64()
	sweep := func(fail func()) {
		stage.Sweep(8, stage.Options{}, func(s *stage.Stage) int {
			if draw := s.Rand().Uint64(); draw == third || draw == fourth {
				fail()
			}
			return 0
		})
	}

	assert.Regexp(t, `(?s)^too slow\n.*with Seed: 3\n.*sweep_test.go`,
		panicText(func() { sweep(func() { panic("too slow") }) }))
	assert.PanicsWithValue(t, lab.YourTurn("x"), func() { sweep(func() { panic(lab.YourTurn("x")) }) })
	assert.Contains(t, panicText(func() { stage.Sweep(0, stage.Options{}, measureFailover) }), "cannot sweep 0 seeds")

	assert.Contains(t, panicText(func() {
		stage.Sweep(2, stage.Options{}, func(*stage.Stage) stage.Report { return measureFailover(stage.Open(stage.Options{})) })
	}), "use its argument instead of stage.Open")

	// That is how a failed assertion of package require ends a test.
	hasReturned := make(chan bool, 1)
	go func() {
		defer close(hasReturned)
		sweep(runtime.Goexit)
		hasReturned <- true
	}()
	assert.False(t, <-hasReturned)
}

func TestSweepRecordsMessagesOnlyAfterWatch(t *testing.T) {
	s := stage.Sweep(1, stage.Options{}, func(s *stage.Stage) *stage.Stage {
		s.Advance(time.Millisecond)
		return s
	})[0]
	assert.Contains(t, panicText(s.ShowRecords), "call Watch")

	s.Watch()
	assert.NotPanics(t, s.ShowRecords)
}

// BenchmarkSweep runs 200 failovers, each with five seconds of load.
func BenchmarkSweep(b *testing.B) {
	for b.Loop() {
		stage.Sweep(200, stage.Options{}, func(s *stage.Stage) stage.Report {
			return underLoad(s, stage.AcksAll, func(s *stage.Stage) {
				s.KillProcess(s.Leader(flights))
				s.Advance(4 * time.Second)
			})
		})
	}
}
