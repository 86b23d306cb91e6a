package stage_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/lab/stage"
)

func TestImpossibleCallsNameTheCause(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "each case waits in vain on a stage of its own")
	for _, c := range []struct {
		killed []stage.BrokerID
		call   func(*stage.Stage)
		want   string
	}{
		{nil, func(s *stage.Stage) { s.CreateTopic("wide", 1, 4) }, `topic "wide".*replication factor 4.*3 brokers`},
		{nil, func(s *stage.Stage) { s.CreateTopic("flights", 1, 3) }, `topic "flights".*exists`},
		{nil, func(s *stage.Stage) { s.CreateTopic("a/b", 1, 3) }, `cannot create topic "a/b"`},
		{[]stage.BrokerID{2, 3}, func(s *stage.Stage) { s.CreateTopic("b", 1, 1) }, `topic "b".*no active controller`},
		{[]stage.BrokerID{1, 2, 3}, func(s *stage.Stage) { s.CreateTopic("b", 1, 1) }, `topic "b".*broker 1 is down`},
		{[]stage.BrokerID{2, 3}, func(s *stage.Stage) { s.UntilInSync(flights, 1) }, `ISR of size 1.*broker 2 is down.*takes 2 of the 3`},
		{nil, func(s *stage.Stage) { s.UntilInSync(flights, 4) }, `ISR of size 4.*replicas \[1 2 3\]`},
		{nil, func(s *stage.Stage) { s.UntilLed(flights, 1) }, `other than broker 1.*all brokers are up`},
		{nil, func(s *stage.Stage) { s.UntilLed(stage.Partition{Topic: "typo"}, 1) }, `typo/0 does not exist`},
		{nil, func(s *stage.Stage) { s.Cut(3); s.Until(func() bool { return false }) }, `brokers 1 and 3 cannot reach each other`},
		{[]stage.BrokerID{1, 2, 3}, func(s *stage.Stage) { s.Until(func() bool { return false }) }, `Until.*broker 3 is down`},
		{nil, func(s *stage.Stage) { s.PowerOff(4) }, `no broker 4.*1 to 3`},
		{nil, func(s *stage.Stage) { s.Slow(2, -time.Second) }, `negative`},
		{nil, func(s *stage.Stage) { s.Run(1000 * time.Hour) }, `the limit is 24h`},
	} {
		t.Run(c.want, func(t *testing.T) {
			s := stage.Open(stage.Options{})
			s.CreateTopic("flights", 1, 3)
			for _, id := range c.killed {
				s.PowerOff(id)
			}
			defer func() { assert.Regexp(t, "(?s)^stage: .*"+c.want, fmt.Sprint(recover())) }()
			c.call(s)
		})
	}
}

func TestTimePassesWithAllBrokersDown(t *testing.T) {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 3)
	for id := range stage.BrokerID(3) {
		s.PowerOff(id + 1)
	}
	before := s.Now()
	s.Run(time.Second)
	assert.Equal(t, time.Second, s.Now()-before)
	_, _, err := s.Produce(1, flights, stage.AcksAll, "DTW-ATL")
	assert.ErrorContains(t, err, "broker 1 is down")

	s.Start(2)
	s.Start(3)
	assert.Contains(t, []stage.BrokerID{2, 3}, s.UntilLed(flights, 1))
}
