package lesson

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/lab/stage"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// deliverLate returns broker 3's log just after a response with BOS-DCA has reached it.
func deliverLate(afterElection bool) []string {
	s := open(stage.Options{})
	s.Send(1, flights, stage.AcksAll, "BOS-DCA")
	s.Advance(0) // the leader responds to both followers
	s.InFlight(1, 2, "FetchResponse")[0].Drop()
	late := s.InFlight(1, 3, "FetchResponse")[0]
	late.Hold()
	s.Cut(1)
	if afterElection {
		s.UntilLed(flights, 1) // wait for a leader other than broker 1
		s.Advance(10 * time.Millisecond)
	}
	late.Release()
	s.Advance(time.Millisecond)
	return s.Held(3, flights)
}

func TestL10_EpochsFenceTheOldLeader(t *testing.T) {
	require.Equal(t, []string{"DTW-ATL"}, deliverLate(true))
	require.Contains(t, deliverLate(false), "BOS-DCA", "control: without an election the response is applied")
}

func TestL10_AFetchFromAnotherEpochCommitsNothing(t *testing.T) {
	for epoch, commits := range []bool{false, true, false} {
		s := open(stage.Options{})
		s.KillProcess(1)
		s.Run(2 * time.Second) // broker 2 leads in epoch 1
		s.Cut(3)
		write := s.Send(2, flights, stage.AcksAll, "LAX-SJC")
		s.Advance(0)
		fetch := replica.Message{Kind: replica.Fetch, From: 3, To: 2, LeaderEpoch: int32(epoch), Offset: 2, LastEpoch: 1, Seq: 1 << 63}
		s.Service(2).Deliver(3, service.ReplicaMessage{Partition: flights, Message: fetch})
		s.Advance(0)
		require.Equal(t, commits, write.Done, "a fetch from epoch %d says that broker 3 has the record", epoch)
	}
}

func TestL10_AReplacedLeaderCannotShrinkTheISR(t *testing.T) {
	s := open(stage.Options{})
	shrink, _ := s.Service(1).Image().Assignment(flights)
	shrink.ISR, shrink.Version = []stage.BrokerID{1}, shrink.Version+1
	propose := func() error { // an Image is the controller's decisions so far
		_, err := controller.ChangeISR(s.Service(2).Image(), 1, flights, shrink, func(stage.BrokerID) bool { return false }, 1)
		return err
	}
	require.NoError(t, propose(), "control: without an election it can")
	s.Cut(1)
	s.UntilLed(flights, 1)
	require.ErrorAs(t, propose(), new(*controller.StaleError))
}

func writeToIsolatedLeader(acks replica.Acks) (s *stage.Stage, acknowledged bool) {
	s = open(stage.Options{})
	s.Cut(1)
	_, _, err := s.Produce(1, flights, acks, "BOS-DCA")
	s.KillProcess(1)
	s.Produce(s.UntilLed(flights, 1), flights, stage.AcksAll, "LAX-SJC")
	return s, err == nil
}

func TestL10_AcksAllDoesNotAcknowledgeALostRecord(t *testing.T) {
	s, acknowledged := writeToIsolatedLeader(stage.AcksAll)
	require.Equal(t, []string{"DTW-ATL", "LAX-SJC"}, s.Read(flights))
	require.False(t, acknowledged)

	s, acknowledged = writeToIsolatedLeader(stage.AcksLeader)
	require.NotContains(t, s.Read(flights), "BOS-DCA")
	require.True(t, acknowledged, "control: without acks=all the lost record was acknowledged")
}

func TestL10_APartitionWaitsForAnInSyncReplica(t *testing.T) {
	leader, read := loseTheISR(false)
	require.Zero(t, leader)
	require.Equal(t, []string{"DTW-ATL", "SEA-SFO"}, read)

	_, read = loseTheISR(true)
	require.Equal(t, []string{"DTW-ATL"}, read, "control: without rule 2 a committed record is lost")
}

// assignment returns the controller's latest decision about the partition.
func assignment(s *stage.Stage) replica.Assignment {
	a, _ := s.Service(s.Active()).Image().Assignment(flights)
	return a
}

func TestL10_AnEligibleReplicaHasEveryCommittedRecord(t *testing.T) {
	s := open(stage.Options{Brokers: 5, MinInSync: 2})
	s.KillProcess(3)
	s.Produce(1, flights, stage.AcksAll, "SEA-SFO")
	s.KillProcess(2)
	s.Run(5 * time.Second)
	require.Equal(t, []stage.BrokerID{1}, assignment(s).ISR)
	require.Equal(t, []stage.BrokerID{2}, assignment(s).Eligible)

	_, _, err := s.Produce(1, flights, stage.AcksLeader, "BOS-DCA")
	require.NoError(t, err)
	committed := s.Read(flights)
	require.Equal(t, []string{"DTW-ATL", "SEA-SFO"}, committed, "the high watermark has stopped")

	s.Start(3)
	s.KillProcess(1)
	s.Run(5 * time.Second)
	require.Zero(t, s.Leader(flights), "control: broker 3 left while the ISR was large enough")
	require.Equal(t, []stage.BrokerID{1}, assignment(s).ISR, "the dead leader stays in the ISR")

	s.Start(2)
	s.Run(5 * time.Second)
	require.EqualValues(t, 2, s.Leader(flights))
	require.Equal(t, committed, s.Read(flights))
	require.Zero(t, assignment(s).UncleanEpoch)
	require.Empty(t, assignment(s).Eligible, "broker 3 has brought the ISR back to the minimum")
}

func TestL10_OnlyADeferredFsyncMakesARestartSuspect(t *testing.T) {
	restartLastLeader := func(settings map[string]string) *stage.Stage {
		s := open(stage.Options{Brokers: 5, MinInSync: 2, Settings: settings})
		s.KillProcess(3)
		s.Run(5 * time.Second)
		s.KillProcess(2)
		s.Run(5 * time.Second)
		s.KillProcess(1)
		s.Start(1)
		s.Run(5 * time.Second)
		return s
	}

	s := restartLastLeader(nil)
	require.Empty(t, assignment(s).Restarted)
	require.EqualValues(t, 1, s.Leader(flights))

	s = restartLastLeader(map[string]string{"flush.messages": "100"})
	require.Equal(t, []stage.BrokerID{1}, assignment(s).Restarted)
	require.Zero(t, s.Leader(flights))

	s.Start(2)
	s.Run(5 * time.Second)
	require.Equal(t, []string{"DTW-ATL"}, s.Read(flights), "both are back, so their logs can be compared")
}
