package stage_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/lab/stage"
)

// restartEach restarts the brokers one after another, under load and with a group of three.
func restartEach(s *stage.Stage, brokers, partitions int, stop func(stage.BrokerID), down time.Duration) (
	stage.Report, stage.Durations,
) {
	s.CreateTopic("flights", partitions, 3)
	g := s.NewGroup("billing", "flights", stage.GroupOptions{ProcessingTime: time.Millisecond})
	for n := range 3 {
		g.Start(n + 1)
	}
	load := s.StartTopicLoad("flights", stage.AcksAll, stage.LoadOptions{Rate: 60})
	s.Advance(time.Second)

	for b := range stage.BrokerID(brokers) {
		stop(b + 1)
		s.Advance(down)
		s.Start(b + 1)
		s.UntilAllInSync()
	}
	return load.Stop(), g.Delays()
}

func TestShutdownHandsOverWithoutATimeout(t *testing.T) {
	s := stage.Open(stage.Options{KafkaTimeouts: true, Seed: 1})
	report, delays := restartEach(s, 3, 3, s.Shutdown, 200*time.Millisecond)

	assert.Less(t, report.LongestGap, time.Second)
	assert.Zero(t, report.Lost+report.Refused+report.Unavailable)
	assert.Less(t, delays.Quantile(1), 5*time.Second)
	assert.Len(t, delays, report.Acknowledged)
}

func TestShutdownFsyncsTheLogs(t *testing.T) {
	for _, controller := range []string{"quorum", "manual"} {
		s := stage.Open(stage.Options{Controller: controller})
		s.CreateTopic("flights", 1, 3)
		_, _, err := s.Produce(1, flights, stage.AcksAll, "DTW")
		assert.NoError(t, err)

		for b := stage.BrokerID(1); b <= 3; b++ { // the last one has no quorum to hand over to
			s.Shutdown(b)
			s.Shutdown(b)
			assert.False(t, s.Up(b))
			assert.Equal(t, []string{"DTW"}, s.Fsynced(b, flights))
		}

		for b := stage.BrokerID(1); b <= 3; b++ {
			s.Start(b)
		}
		s.UntilAllInSync()
		assert.Equal(t, []string{"DTW"}, s.Read(flights))
	}
}

func TestKafkaTimeouts(t *testing.T) {
	for name, c := range map[string]struct {
		fault   func(*stage.Stage)
		timeout time.Duration
	}{
		"a killed leader":    {func(s *stage.Stage) { s.KillProcess(1) }, 9 * time.Second},
		"a killed follower":  {func(s *stage.Stage) { s.KillProcess(3) }, 9 * time.Second},
		"a stalled follower": {func(s *stage.Stage) { s.StallReplication(3) }, 30 * time.Second},
	} {
		report := underLoad(stage.Open(stage.Options{KafkaTimeouts: true}), stage.AcksAll, c.fault)
		assert.InEpsilon(t, c.timeout, report.LongestGap, 0.3, name)
		assert.Zero(t, report.Refused, name)
	}
}

func TestKafkaTimeoutsApplyToConsumers(t *testing.T) {
	s := stage.Open(stage.Options{KafkaTimeouts: true})
	s.CreateTopic("flights", 2, 3)
	g := s.NewGroup("billing", "flights", stage.GroupOptions{})
	g.Start(1)
	g.Start(2)
	s.Advance(5 * time.Second)

	g.Kill(2)
	load := s.StartTopicLoad("flights", stage.AcksAll, stage.LoadOptions{})
	s.Advance(100 * time.Millisecond)
	load.Stop()
	assert.InEpsilon(t, 45*time.Second, g.Delays().Quantile(1), 0.1)
}

func TestDelaysWaitsForALongBacklog(t *testing.T) {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 3)
	g := s.NewGroup("billing", "flights", stage.GroupOptions{ProcessingTime: time.Second})
	g.Start(1)
	load := s.StartTopicLoad("flights", stage.AcksAll, stage.LoadOptions{Rate: 40})
	s.Advance(time.Second)
	load.Stop()

	delays := g.Delays()
	assert.InEpsilon(t, 40*time.Second, delays.Quantile(1), 0.1)

	end := s.Now()
	assert.Equal(t, delays, g.Delays())
	assert.Equal(t, end, s.Now(), "nothing is left to wait for")
}

// BenchmarkRollingRestarts runs six restarts of five brokers, of about 77 virtual seconds each.
func BenchmarkRollingRestarts(b *testing.B) {
	for b.Loop() {
		stage.Sweep(6, stage.Options{Brokers: 5, KafkaTimeouts: true}, func(s *stage.Stage) stage.Report {
			report, _ := restartEach(s, 5, 12, s.KillProcess, 15*time.Second)
			return report
		})
	}
}
