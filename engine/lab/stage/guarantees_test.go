package stage_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/defaults"
	"logbook/engine/lab/stage"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// These tests check statements in docs/guarantees.md.

// openFiveBrokers starts five brokers and creates a partition on brokers 1 to 3. With five brokers, two replicas can
// fail without the controller quorum losing its majority.
func openFiveBrokers(t *testing.T, settings topic.Settings) *stage.Stage {
	t.Helper()
	s := stage.Open(stage.Options{Brokers: 5, MinInSync: 2, Settings: settings})
	s.CreateTopic("flights", 1, 3)
	require.Equal(t, []stage.BrokerID{1, 2, 3}, s.ISR(flights))
	require.EqualValues(t, 1, s.Leader(flights))
	return s
}

func produceAcksAll(t *testing.T, s *stage.Stage, values ...string) {
	t.Helper()
	for _, v := range values {
		_, _, err := s.Produce(s.Leader(flights), flights, stage.AcksAll, v)
		require.NoError(t, err)
	}
}

func changeSetting(t *testing.T, s *stage.Stage, name, value string) {
	t.Helper()
	change := s.Configure("flights", name, value)
	s.Until(func() bool { return change.Done })
	require.NoError(t, change.Err)
	s.Advance(200 * time.Millisecond) // give every running broker time to apply the setting
}

// isolateFollowers leaves broker 1 as the last member of the ISR.
func isolateFollowers(s *stage.Stage) {
	s.Cut(2)
	s.Cut(3)
	s.UntilInSync(flights, 1)
}

func TestClusterWidePowerFailure(t *testing.T) {
	for name, tc := range map[string]struct {
		settings topic.Settings
		want     []string
	}{
		"default loses nothing":       {nil, []string{"a", "b", "c", "d", "e"}},
		"flush.messages=3 loses two":  {topic.Settings{"flush.messages": "3"}, []string{"a", "b", "c"}},
		"the stricter setting counts": {topic.Settings{"flush.messages": "3", "flush.ms": "3600000"}, []string{"a", "b", "c"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := openFiveBrokers(t, tc.settings)
			produceAcksAll(t, s, "a", "b", "c", "d", "e")
			for id := range stage.BrokerID(5) {
				s.PowerOff(id + 1)
			}
			for id := range stage.BrokerID(5) {
				s.Start(id + 1)
			}
			s.Advance(5 * time.Second)
			require.Len(t, s.ISR(flights), 3)
			require.Equal(t, tc.want, s.Read(flights))
		})
	}
}

func TestLastISRMemberFails(t *testing.T) {
	deferred := topic.Settings{"flush.messages": "1000"}
	for name, tc := range map[string]struct {
		settings topic.Settings
		fail     func(*stage.Stage, stage.BrokerID)
	}{
		"disk loss":                         {nil, (*stage.Stage).Wipe},
		"disk loss with deferred fsync":     {deferred, (*stage.Stage).Wipe},
		"power failure with deferred fsync": {deferred, (*stage.Stage).PowerOff},
	} {
		t.Run(name, func(t *testing.T) {
			s := openFiveBrokers(t, tc.settings)
			produceAcksAll(t, s, "a", "b")
			isolateFollowers(s)
			tc.fail(s, 1)
			s.Start(1)
			s.Advance(3 * time.Second)
			s.Heal()
			s.Advance(5 * time.Second)
			require.Len(t, s.ISR(flights), 3)
			require.Equal(t, []string{"a", "b"}, s.Read(flights))
		})
	}
}

func TestFailoverCommandNamesAwaitedReplicas(t *testing.T) {
	s := openFiveBrokers(t, topic.Settings{"flush.messages": "1000"})
	produceAcksAll(t, s, "a")
	isolateFollowers(s)
	s.KillProcess(1)
	s.Start(1)
	s.Advance(3 * time.Second)
	require.Zero(t, s.Leader(flights))
	require.ErrorContains(t, s.Failover(flights), "has all acknowledged records")

	changeSetting(t, s, "unclean.leader.election.enable", "true")
	require.EqualValues(t, 1, s.UntilLed(flights, 0))
}

// A follower whose network round trip exceeds 65% of the broker session timeout (325 ms here) is fenced and leaves the
// ISR, but keeps replicating.
func TestDistantFollowerLeavesISRAndKeepsReplicating(t *testing.T) {
	for roundTrip, wantISR := range map[time.Duration]int{280 * time.Millisecond: 3, 380 * time.Millisecond: 2} {
		s := openFiveBrokers(t, nil)
		follower := stage.BrokerID(3)
		if s.Active() == follower {
			follower = 2
		}
		s.Slow(follower, roundTrip/2)
		s.Advance(5 * time.Second)
		produceAcksAll(t, s, "a")
		s.Advance(2 * time.Second)
		require.Len(t, s.ISR(flights), wantISR, "round trip of %v", roundTrip)
		require.Equal(t, []string{"a"}, s.Held(follower, flights))
	}
}

// The leader removes a lagging or disconnected follower from the ISR after the documented timeout. The test runs the
// leader alone, because in a full cluster the controller would fence the follower first.
func TestISRTimeouts(t *testing.T) {
	for disconnected, timeout := range map[bool]time.Duration{false: 10 * time.Second, true: 500 * time.Millisecond} {
		start, both := time.Unix(1, 0), []replica.BrokerID{1, 2}
		leader := replica.New(replica.Config{ID: 1, LagTimeout: defaults.LagTimeout, UnreachableTimeout: defaults.UnreachableTimeout}, replica.Log{}, 0)
		leader.Assign(start, replica.Assignment{Version: 1, Leader: 1, Replicas: both, ISR: both})
		leader.Logged(start, replica.Log{}, nil)
		require.Equal(t, replica.Leader, leader.Status().Role)
		if disconnected {
			leader.Unreachable(start, 2, "connection closed")
		}
		proposedISR := func(after time.Duration) []replica.BrokerID {
			for _, e := range leader.Tick(start.Add(after)) {
				if p, ok := e.(replica.Propose); ok {
					return p.Assignment.ISR
				}
			}
			return nil
		}
		require.Empty(t, proposedISR(timeout))
		require.Equal(t, []replica.BrokerID{1}, proposedISR(timeout+time.Millisecond))
	}
}
