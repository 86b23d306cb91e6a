package stage_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/lab/stage"
)

func TestReadReturnsCommittedRecordsThroughoutAFailover(t *testing.T) {
	for name, fail := range map[string]func(*stage.Stage, stage.BrokerID){
		"PowerOff": (*stage.Stage).PowerOff,
		"Cut":      (*stage.Stage).Cut,
		"restart": func(s *stage.Stage, id stage.BrokerID) {
			s.KillProcess(id)
			s.Start(id)
		},
		"just elected": func(s *stage.Stage, id stage.BrokerID) {
			s.KillProcess(id)
			s.UntilLed(flights, id)
		},
	} {
		for delay := time.Duration(0); delay < time.Second; delay += 150 * time.Millisecond {
			s := openFlights(stage.Options{})
			produceAcksAll(t, s, "a")
			fail(s, 1)
			if delay > 0 {
				s.Advance(delay)
			}
			assert.Empty(t, warnings(t, func() { assert.Equal(t, []string{"a"}, s.Read(flights), "%s, after %v", name, delay) }))
		}
	}
}

func TestReadSaysWhyNoLeaderCanBeElected(t *testing.T) {
	for _, c := range []struct {
		opt  stage.Options
		down []stage.BrokerID
		want string
	}{
		{stage.Options{}, []stage.BrokerID{1, 2}, "takes 2 of the 3 brokers"},
		{stage.Options{Brokers: 7}, []stage.BrokerID{1, 2, 3}, "broker 3 is down"},
		{stage.Options{Controller: "manual"}, []stage.BrokerID{1}, "only when you call Failover"},
	} {
		s := openFlights(c.opt)
		produceAcksAll(t, s, "a")
		for _, id := range c.down {
			s.PowerOff(id)
		}
		before := s.Now()
		got := warnings(t, func() { assert.Empty(t, s.Read(flights)) })
		assert.Regexp(t, "(?s)^stage: Read of flights/0 is empty because the partition has no leader.*"+c.want, got)
		assert.Equal(t, before, s.Now())
	}
}

func TestReadReturnsEverySegment(t *testing.T) {
	s := openFlights(stage.Options{})
	var want []string
	for i := range 40 {
		want = append(want, fmt.Sprint(i, strings.Repeat("x", 30_000)))
	}
	produceAcksAll(t, s, want...)
	got := s.Read(flights)
	require.Equal(t, len(want), len(got))
	assert.Equal(t, want, got)
}
