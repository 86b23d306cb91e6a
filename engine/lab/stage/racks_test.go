package stage_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/lab/stage"
)

func TestReplicasAreSpreadOverRacks(t *testing.T) {
	for seed := range 3 {
		s := stage.Open(stage.Options{Racks: []string{"a", "a", "a", "b", "c"}, Seed: seed})
		s.SetRackDelay("a", "c", 40*time.Millisecond)
		s.CreateTopic("flights", 4, 3)
		for id := range 4 {
			assert.Subset(t, s.ISR(partition(id)), []stage.BrokerID{4, 5})
		}
	}
}

func TestRackDelayAppliesOnlyBetweenRacks(t *testing.T) {
	s := stage.Open(stage.Options{Racks: []string{"near", "near", "far"}})
	s.SetRackDelay("near", "far", 40*time.Millisecond)
	s.CreateTopic("flights", 1, 3)
	s.Heal()

	leaders, others := "near", "far"
	if s.Leader(flights) == 3 {
		leaders, others = others, leaders
	}
	latency := func(rack string, acks stage.Acks) time.Duration {
		load := s.StartLoad(flights, acks, stage.LoadOptions{Rate: 2, Rack: rack})
		s.Advance(time.Second)
		return load.Stop().Latencies.Quantile(0)
	}

	assert.Equal(t, 2*time.Millisecond, latency("", stage.AcksLeader))
	assert.Equal(t, 2*time.Millisecond, latency(leaders, stage.AcksLeader))
	assert.Equal(t, 82*time.Millisecond, latency(others, stage.AcksLeader))
	assert.Equal(t, 84*time.Millisecond, latency(leaders, stage.AcksAll))
}

func TestCutBetweenRacksStopsTheMinority(t *testing.T) {
	s := stage.Open(stage.Options{Racks: []string{"big", "big", "small"}, Seed: 1})
	s.CreateTopic("flights", 3, 3)
	inBig := s.StartTopicLoad("flights", stage.AcksAll, stage.LoadOptions{Rack: "big"})
	inSmall := s.StartTopicLoad("flights", stage.AcksAll, stage.LoadOptions{Rack: "small"})

	s.Advance(100 * time.Millisecond)
	s.CutRacks("small", "big")
	s.Advance(4 * time.Second)
	s.Heal()

	big, small := inBig.Stop(), inSmall.Stop()
	assert.Less(t, big.LongestGap, 2*time.Second)
	assert.Greater(t, small.LongestGap, 3900*time.Millisecond)
	assert.False(t, small.NeverResumed)
	assert.Zero(t, big.Lost+small.Lost)
}

func TestInvalidRacks(t *testing.T) {
	s := stage.Open(stage.Options{Racks: []string{"a", "b"}})
	assert.Equal(t, []stage.BrokerID{2}, s.InRack("b"))

	for want, call := range map[string]func(){
		"each of the 3 brokers":    func() { stage.Open(stage.Options{Brokers: 3, Racks: []string{"a", "b"}}) },
		"each of the 2 brokers":    func() { stage.Open(stage.Options{Racks: []string{"a", ""}}) },
		`no broker is in rack "A"`: func() { s.CutRacks("A", "b") },
		"two different racks":      func() { s.CutRacks("a", "a") },
		"is negative":              func() { s.SetRackDelay("a", "b", -1) },
	} {
		assert.Contains(t, panicText(call), want)
	}
}
