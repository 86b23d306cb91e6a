package stage_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/lab/stage"
)

// underLoad injects a fault after a second of load, and stops the load when the fault returns.
func underLoad(s *stage.Stage, acks stage.Acks, fault func(*stage.Stage)) stage.Report {
	s.CreateTopic("flights", 1, 3)
	load := s.StartLoad(flights, acks, stage.LoadOptions{})
	s.Advance(time.Second)
	fault(s)
	return load.Stop()
}

func killLeader(s *stage.Stage) {
	old := s.Leader(flights)
	s.KillProcess(old)
	s.UntilLed(flights, old)
	s.Advance(time.Second)
}

func stallFollowers(s *stage.Stage) {
	s.StallReplication(2)
	s.StallReplication(3)
}

func TestLoadWithoutAFault(t *testing.T) {
	s := stage.Open(stage.Options{})
	report := underLoad(s, stage.AcksAll, func(*stage.Stage) {})

	assert.Equal(t, "acks=all: 51 acknowledged, 0 refused, 0 lost, 0 doubled; "+
		"longest gap 20ms; latency median 4ms, max 4ms", report.String())
	assert.Len(t, s.Read(flights), 51)
	assert.Len(t, report.Latencies, 51)
}

// The report must agree with what a consumer reads, whatever happens.
func TestReportAgreesWithTheLog(t *testing.T) {
	for name, c := range map[string]struct {
		acks  stage.Acks
		fault func(*stage.Stage)
		shows func(stage.Counts) int
	}{
		"a cut leader loses acks=1 records": {stage.AcksLeader, func(s *stage.Stage) {
			s.Cut(1)
			s.Advance(100 * time.Millisecond) // the load stops before the failover
		}, func(c stage.Counts) int { return c.Lost }},
		"a lost response doubles a record": {stage.AcksAll, func(s *stage.Stage) {
			s.Until(func() bool { return len(s.Held(2, flights)) > 51 })
			killLeader(s)
		}, func(c stage.Counts) int { return c.Doubled }},
		"a small ISR refuses records": {stage.AcksAll, func(s *stage.Stage) {
			stallFollowers(s)
			s.Advance(5 * time.Second)
			s.Heal()
			s.Advance(time.Second)
		}, func(c stage.Counts) int { return min(c.Refused, c.RefusedButStored) }},
	} {
		s := stage.Open(stage.Options{Seed: 1})
		report := underLoad(s, c.acks, c.fault)

		copies := map[string]int{}
		doubled := 0
		for _, value := range s.Read(flights) {
			copies[value]++
			if copies[value] == 2 {
				doubled++
			}
		}

		assert.Positive(t, c.shows(report.Counts), "%s: %v", name, report)
		assert.Equal(t, doubled, report.Doubled, name)
		assert.Len(t, copies, report.Acknowledged-report.Lost+report.RefusedButStored, name)
		assert.Zero(t, report.Unavailable, name)
	}
}

func TestUnreadableRecordsAreNotLost(t *testing.T) {
	stopAll := func(stop func(*stage.Stage, stage.BrokerID)) stage.Counts {
		return underLoad(stage.Open(stage.Options{}), stage.AcksAll, func(s *stage.Stage) {
			s.Advance(10 * time.Millisecond)
			for b := stage.BrokerID(1); b <= 3; b++ {
				stop(s, b)
			}
		}).Counts
	}
	assert.Equal(t, stage.Counts{Acknowledged: 51, Unavailable: 51}, stopAll((*stage.Stage).PowerOff))
	assert.Equal(t, stage.Counts{Acknowledged: 51, Lost: 51}, stopAll((*stage.Stage).Wipe))

	aboveHighWatermark := underLoad(stage.Open(stage.Options{}), stage.AcksLeader, func(s *stage.Stage) {
		s.Advance(10 * time.Millisecond)
		stallFollowers(s)
		s.Advance(time.Second)
	})
	assert.Equal(t, stage.Counts{Acknowledged: 101, Unavailable: 50}, aboveHighWatermark.Counts)
}

func TestRetentionLosesNothing(t *testing.T) {
	s := stage.Open(stage.Options{Settings: map[string]string{"retention.ms": "1000", "segment.ms": "1000"}})
	report := underLoad(s, stage.AcksAll, func(s *stage.Stage) { s.Advance(35 * time.Second) })

	require.Less(t, len(s.Read(flights)), report.Acknowledged)
	assert.Equal(t, stage.Counts{Acknowledged: 1801}, report.Counts)
}

func TestGapFollowsTheSessionTimeout(t *testing.T) {
	for _, session := range []time.Duration{0, 2 * time.Second, 9 * time.Second} {
		report := underLoad(stage.Open(stage.Options{SessionTimeout: session}), stage.AcksAll, killLeader)

		session = max(session, 500*time.Millisecond)
		assert.GreaterOrEqual(t, report.LongestGap, session*3/4)
		assert.Less(t, report.LongestGap, 2*session)
		assert.Equal(t, session > 2*time.Second, report.Refused > 100, "%v", report)
	}
}

func TestLoadThatIsStoppedInAnOutageMeasuresAllOfIt(t *testing.T) {
	opt := stage.Options{SessionTimeout: 9 * time.Second, Seed: 1}
	whole := underLoad(stage.Open(opt), stage.AcksAll, killLeader)
	early := underLoad(stage.Open(opt), stage.AcksAll, func(s *stage.Stage) {
		s.KillProcess(1)
		s.Advance(time.Second)
	})

	assert.Equal(t, whole.LongestGap, early.LongestGap)
	assert.Equal(t, whole.Refused, early.Refused)
	assert.False(t, early.NeverResumed)
}

func TestGapIncludesAnOutageThatNeverEnds(t *testing.T) {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 1)
	load := s.StartLoad(flights, stage.AcksAll, stage.LoadOptions{Rate: 10, DeliveryTimeout: time.Second})
	s.PowerOff(1)
	s.Advance(5 * time.Second)

	report := load.Stop()
	assert.Equal(t, stage.Counts{Refused: 51}, report.Counts)
	assert.Contains(t, report.String(), "longest gap 5s, and writes never resumed")

	s.Start(1)
	s.Advance(5 * time.Second)
	assert.Equal(t, report, load.Stop())
	assert.Empty(t, s.Read(flights))
}

func TestStopWaitsForALongLagTimeout(t *testing.T) {
	report := underLoad(stage.Open(stage.Options{LagTimeout: 15 * time.Second}), stage.AcksAll,
		func(s *stage.Stage) { s.StallReplication(2) })

	assert.False(t, report.NeverResumed)
	assert.GreaterOrEqual(t, report.LongestGap, 15*time.Second)
}

func TestLeaderWithoutAQuorumServesNothing(t *testing.T) {
	s := stage.Open(stage.Options{})
	report := underLoad(s, stage.AcksAll, func(s *stage.Stage) {
		s.Advance(10 * time.Millisecond)
		s.KillProcess(2)
		s.KillProcess(3)
		s.Advance(3 * time.Second)
	})

	assert.Empty(t, s.Read(flights))
	assert.Equal(t, stage.Counts{Acknowledged: 51, Unavailable: 51, Refused: 150}, report.Counts)
}

func TestStalledFollowerLeavesTheISRAndStaysAlive(t *testing.T) {
	s := stage.Open(stage.Options{})
	report := underLoad(s, stage.AcksAll, func(s *stage.Stage) {
		s.StallReplication(3)
		s.UntilInSync(flights, 2)
		held := s.Held(3, flights)

		s.Advance(3 * time.Second)
		assert.Equal(t, held, s.Held(3, flights))
		assert.True(t, s.Service(s.Active()).Image().Usable(3))

		s.Heal()
		s.UntilInSync(flights, 3)
	})

	assert.Equal(t, stage.Counts{Acknowledged: report.Acknowledged}, report.Counts)
	assert.GreaterOrEqual(t, slices.Max(report.Latencies), 900*time.Millisecond)
}

func TestLagOfAGroupUnderLoad(t *testing.T) {
	s := stage.Open(stage.Options{})
	g := s.NewGroup("billing", "flights", stage.GroupOptions{})
	underLoad(s, stage.AcksAll, func(*stage.Stage) {})

	g.Start(1)
	assert.Equal(t, 51.0, g.Lag(flights))
	s.Until(func() bool { return g.Lag(flights) == 0 })
	assert.Len(t, g.Processed(1), 51)

	s.PowerOff(1)
	assert.Zero(t, g.Lag(flights))
}

func TestLoadsGoOnAfterAnotherIsStopped(t *testing.T) {
	s := stage.Open(stage.Options{Brokers: 5, Seed: 1})
	s.CreateTopic("flights", 2, 1)
	dead := s.StartLoad(partition(1), stage.AcksAll, stage.LoadOptions{})
	healthy := s.StartLoad(flights, stage.AcksAll, stage.LoadOptions{})
	s.PowerOff(s.Leader(partition(1)))
	s.Advance(time.Second)

	assert.True(t, dead.Stop().NeverResumed)
	s.Advance(time.Second)

	report := healthy.Stop()
	assert.InDelta(t, 100, report.Acknowledged, 2, "the time inside the first Stop does not count")
	assert.Less(t, report.LongestGap, 30*time.Millisecond)
	assert.Len(t, s.Read(flights), report.Acknowledged)
}

func TestFaultBetweenTwoStopsCounts(t *testing.T) {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 1)
	first := s.StartLoad(flights, stage.AcksAll, stage.LoadOptions{})
	second := s.StartLoad(flights, stage.AcksAll, stage.LoadOptions{})
	s.Advance(110 * time.Millisecond)

	assert.Zero(t, first.Stop().Lost)
	s.Wipe(1)
	assert.Equal(t, 6, second.Stop().Lost)
}

func TestOutageBehindAnAcknowledgmentInFlightCounts(t *testing.T) {
	s := stage.Open(stage.Options{Latency: 10 * time.Millisecond})
	s.CreateTopic("flights", 1, 1)
	load := s.StartLoad(flights, stage.AcksAll, stage.LoadOptions{Rate: 200})
	s.Advance(15 * time.Millisecond)
	s.PowerOff(1)

	assert.True(t, load.Stop().NeverResumed)
}

func TestSeedMovesTheLoadsPhase(t *testing.T) {
	sum := stage.Summarize(stage.Sweep(8, stage.Options{}, func(s *stage.Stage) stage.Report {
		s.CreateTopic("flights", 1, 3)
		load := s.StartLoad(flights, stage.AcksAll, stage.LoadOptions{Rate: 200})
		s.Advance(100 * time.Millisecond)
		s.KillProcess(s.Leader(flights))
		return load.Stop()
	}))
	assert.Positive(t, sum.Doubled, "a kill after a round wait meets a request in some seeds")
}

func TestLoadKeepsUpOverASlowNetwork(t *testing.T) {
	for _, c := range []struct{ seed, partitions int }{{0, 1}, {1, 1}, {1, 4}} {
		s := stage.Open(stage.Options{Latency: 40 * time.Millisecond, Seed: c.seed})
		s.CreateTopic("flights", c.partitions, 3)
		load := s.StartTopicLoad("flights", stage.AcksAll, stage.LoadOptions{Rate: 5000})
		s.Advance(2 * time.Second)

		report := load.Stop()
		assert.Zero(t, report.Refused, c)
		assert.GreaterOrEqual(t, report.Acknowledged, 10_000, c)
		assert.Less(t, report.Latencies.Quantile(1), 600*time.Millisecond, "%v: a queue builds up", c)
	}
}

func TestInvalidLoadsAndTimeouts(t *testing.T) {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 3)

	for want, call := range map[string]func(){
		"Rate is -1":               func() { s.StartLoad(flights, stage.AcksAll, stage.LoadOptions{Rate: -1}) },
		"DeliveryTimeout is 5ns":   func() { s.StartLoad(flights, stage.AcksAll, stage.LoadOptions{DeliveryTimeout: 5}) },
		"acks value 0":             func() { s.StartLoad(flights, 0, stage.LoadOptions{}) },
		"does not exist":           func() { s.StartLoad(stage.Partition{Topic: "x"}, stage.AcksAll, stage.LoadOptions{}) },
		`no broker is in rack "a"`: func() { s.StartLoad(flights, stage.AcksAll, stage.LoadOptions{Rack: "a"}) },
		"x/0 does not exist":       func() { s.StartTopicLoad("x", stage.AcksAll, stage.LoadOptions{}) },
		"internal topic":           func() { s.StartTopicLoad("__groups", stage.AcksAll, stage.LoadOptions{}) },
		"SessionTimeout is 9ns":    func() { stage.Open(stage.Options{SessionTimeout: 9}) },
		"SessionTimeout is 250":    func() { stage.Open(stage.Options{SessionTimeout: 250 * time.Millisecond}) },
	} {
		assert.Contains(t, panicText(call), want)
	}
}
