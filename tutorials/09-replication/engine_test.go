package lesson

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/lab/stage"
	"logbook/engine/replica"
	"logbook/engine/service"
)

func TestL09_TheNextFetchConfirmsAWrite(t *testing.T) {
	for _, acks := range []replica.Acks{stage.AcksAll, stage.AcksLeader} {
		s := open(stage.Options{})
		write := s.Send(1, flights, acks, "DTW-ATL") // like Produce, but does not wait
		s.Until(func() bool { return len(s.Held(2, flights)) == 1 && len(s.Held(3, flights)) == 1 })
		if acks == stage.AcksLeader {
			require.True(t, write.Done, "control: without acks=all the leader does not wait")
			continue
		}
		require.False(t, write.Done, "all three have the record, but the next fetches are still in flight")
		s.Until(func() bool { return write.Done })
		require.NoError(t, write.Err)
	}
}

func isolateFollower(options stage.Options) *stage.Stage {
	s := open(options)
	s.Produce(s.Leader(flights), flights, stage.AcksAll, "DTW-ATL")
	s.Cut(3)
	s.Produce(s.Leader(flights), flights, stage.AcksLeader, "ORD-LGA") // acks=1
	s.Run(20 * time.Millisecond)
	return s
}

// eagerReplica is the engine's replica with leaderHasIt: its whole log counts as committed.
type eagerReplica struct{ replica.Machine }

func newEagerReplica(cfg replica.Config, log replica.Log, highWatermark int64) replica.Machine {
	return eagerReplica{replica.New(cfg, log, highWatermark)}
}

func (r eagerReplica) HighWatermark() int64 { return r.Status().LogEndOffset }

func TestL09_ConsumersSeeOnlyCommittedRecords(t *testing.T) {
	require.Equal(t, []string{"DTW-ATL"}, isolateFollower(stage.Options{}).Read(flights))

	naive := stage.Options{Design: service.Design{Machine: newEagerReplica}}
	require.Contains(t, isolateFollower(naive).Read(flights), "ORD-LGA", "control: without rule 1 it is visible")
}

func TestL09_ASlowFollowerLeavesTheISRAndRejoins(t *testing.T) {
	slowWrite := func(lagTimeout time.Duration) *stage.Stage {
		s := open(stage.Options{LagTimeout: lagTimeout})
		s.Slow(3, 150*time.Millisecond)
		s.Produce(1, flights, stage.AcksAll, "DTW-ATL")
		return s
	}
	s := slowWrite(250 * time.Millisecond)
	require.Equal(t, []stage.BrokerID{1, 2}, s.ISR(flights))
	s.Heal()
	s.Run(2 * time.Second)
	require.Len(t, s.ISR(flights), 3)

	require.Len(t, slowWrite(time.Hour).ISR(flights), 3, "control: without the timeout the write waits for broker 3")
}

func TestL09_MinInSyncRejectsASingleCopy(t *testing.T) {
	log, err := writeAlone(2)
	require.ErrorAs(t, err, new(*replica.NotEnoughReplicasError))
	require.Empty(t, log)

	_, err = writeAlone(1)
	require.NoError(t, err, "control: without the minimum one copy is enough")
}

func TestL09_AnotherBrokerReplacesTheController(t *testing.T) {
	for _, fail := range []func(*stage.Stage, stage.BrokerID){(*stage.Stage).KillProcess, (*stage.Stage).Cut} {
		s := open(stage.Options{})
		old := s.Active()
		fail(s, old)
		s.Run(5 * time.Second)
		require.NotContains(t, []stage.BrokerID{0, old}, s.Active())
		require.NotContains(t, s.ISR(flights), old)

		_, _, err := s.Produce(s.Leader(flights), flights, stage.AcksAll, "DTW-ATL")
		require.NoError(t, err)
	}
}

func TestL09_TwoFailuresNeedFiveBrokers(t *testing.T) {
	killFollowers := func(brokers int) (*stage.Stage, error) {
		s := open(stage.Options{Brokers: brokers, MinInSync: 1})
		s.KillProcess(2)
		s.KillProcess(3)
		s.Run(5 * time.Second)
		_, _, err := s.Produce(1, flights, stage.AcksLeader, "DTW-ATL")
		return s, err
	}

	s, err := killFollowers(5)
	require.NoError(t, err)
	require.Equal(t, []stage.BrokerID{1}, s.ISR(flights))

	s, err = killFollowers(3)
	require.Error(t, err, "control: without a majority the leader stops serving")
	require.Zero(t, s.Active())
	stored, _ := s.Service(1).Image().Assignment(flights)
	require.Len(t, stored.ISR, 3)
}
