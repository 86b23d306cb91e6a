package stage_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/lab/stage"
)

var flights = stage.Partition{Topic: "flights", ID: 0}

func TestReadReturnsAcknowledgedRecords(t *testing.T) {
	s := stage.Open(stage.Options{Brokers: 5})
	s.CreateTopic("flights", 1, 3)
	_, _, err := s.Produce(1, flights, stage.AcksAll, "DTW-ATL")
	require.NoError(t, err)
	require.Equal(t, []string{"DTW-ATL"}, s.Read(flights))
	require.Len(t, s.Sums(3, flights), 1)
	require.Empty(t, s.Held(5, flights))
}

func TestWritingWithoutALeaderSaysHowToWait(t *testing.T) {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 3)
	s.KillProcess(1)
	func() {
		defer func() { require.Regexp(t, `no leader yet.*s\.UntilLed\(partition, 0\)`, recover()) }()
		s.Send(s.Leader(flights), flights, stage.AcksAll, "DTW-ATL")
	}()
	_, _, err := s.Produce(s.UntilLed(flights, 0), flights, stage.AcksAll, "DTW-ATL")
	require.NoError(t, err)
}

func TestCreateTopicFailsAtOnceOnPermanentError(t *testing.T) {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 3)
	before := s.Now()
	for name, counts := range map[string][2]int{"flights": {1, 3}, "a/b": {1, 3}, "empty": {-1, 3}, "negative": {1, -2}, "wide": {1, 4}} {
		require.Panics(t, func() { s.CreateTopic(name, counts[0], counts[1]) }, name)
		require.Equal(t, before, s.Now(), name)
	}
}

func TestUnsyncedRecordsSurviveOnlyProcessKill(t *testing.T) {
	s := stage.Open(stage.Options{Settings: map[string]string{"flush.ms": "1000"}})
	s.CreateTopic("flights", 1, 3)
	s.Send(1, flights, stage.AcksAll, "a")
	s.Advance(2 * time.Second)
	s.Send(1, flights, stage.AcksAll, "b")
	s.Advance(10 * time.Millisecond)
	require.Equal(t, []string{"a"}, s.Fsynced(1, flights))
	s.KillProcess(1)
	s.PowerOff(2)
	s.Wipe(3)
	require.Equal(t, []string{"a", "b"}, s.Held(1, flights))
	require.Equal(t, []string{"a"}, s.Held(2, flights))
	require.Empty(t, s.Held(3, flights))
}

func TestHoldReleaseAndDrop(t *testing.T) {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 3)
	w := s.Send(1, flights, stage.AcksAll, "a")
	s.Advance(0)
	held := s.InFlight(1, 2, "FetchResponse")[0]
	held.Hold()
	s.InFlight(1, 3, "FetchResponse")[0].Drop()
	s.Advance(10 * time.Millisecond)
	require.Empty(t, s.Held(2, flights))
	held.Release()
	s.Advance(time.Millisecond)
	require.Equal(t, []string{"a"}, s.Held(2, flights))
	require.Empty(t, s.Held(3, flights))
	s.Until(func() bool { return w.Done })
	require.NoError(t, w.Err, "broker 3 retries its fetch")
}

func ExampleStage_UntilInSync() {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 3)
	s.PowerOff(3)
	s.UntilInSync(flights, 2)
	s.Start(3)
	s.UntilInSync(flights, 3)
	s.Show(flights)
	// Output:
	// replicas of flights/0
	// broker 1  leader
	// broker 2  follower
	// broker 3  follower
	// high watermark 0
}

func ExampleStage_Show() {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 3)
	s.Cut(1)
	s.Send(1, flights, stage.AcksLeader, "a")
	s.Advance(3 * time.Second)
	s.Show(flights)
	s.PowerOff(1)
	s.Show(flights)
	// Output:
	// replicas of flights/0
	// broker 1  stale leader, epoch 0  0:a
	// broker 2  leader
	// broker 3  follower
	// high watermark 0
	// replicas of flights/0
	// broker 1  down      0:a
	// broker 2  leader
	// broker 3  follower
	// high watermark 0
}
