package lesson

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/lab/stage"
	"logbook/engine/vfs"
	"logbook/tutorials/trial"
)

var flights = stage.Partition{Topic: "flights", ID: 0}

// diverge returns a cluster whose first leader, broker 1, has been isolated and replaced.
func diverge() *stage.Stage {
	const partitions, replicationFactor = 1, 3
	s := stage.Open(stage.Options{Brokers: 3})
	s.CreateTopic("flights", partitions, replicationFactor)
	old := s.Leader(flights)
	s.Produce(old, flights, stage.AcksAll, "DTW-ATL")
	s.Cut(old)
	s.Produce(old, flights, stage.AcksLeader, "BOS-DCA")
	s.Produce(s.UntilLed(flights, old), flights, stage.AcksAll, "LAX-SJC")
	return s
}

func TestL11_TheOldLeaderConvergesOnTheNewLog(t *testing.T) {
	s := diverge()
	require.Equal(t, []string{"DTW-ATL", "BOS-DCA"}, s.Held(1, flights))
	s.Heal()
	s.Until(func() bool { return len(s.ISR(flights)) == 3 })
	require.Equal(t, []string{"DTW-ATL", "LAX-SJC"}, s.Held(1, flights))
}

func interruptTruncation() (ends []int64) {
	disk := vfs.NewMem()
	log := lab.Must(commitlog.Open("flights", commitlog.Options{FS: disk, SegmentBytes: 150})) // two 75-byte batches
	for range 6 {
		lab.Must(log.Append(lab.Values("BOS-DCA")...))
	}
	var crashes []*vfs.Mem
	disk.After = func(vfs.Op) { crashes = append(crashes, disk.LosePower()) } // a copy of what is durable now
	lab.Must(log.Truncate(1))
	disk.After = nil
	lab.Check(log.Close())

	for _, crashed := range crashes {
		reopened := lab.Must(commitlog.Open("flights", commitlog.Options{FS: crashed}))
		ends = append(ends, reopened.EndOffset())
		lab.Check(reopened.Close())
	}
	return ends
}

func TestL11_TruncationIsAtomic(t *testing.T) {
	require.Equal(t, []int64{6, 1}, slices.Compact(interruptTruncation()))
}

func TestL11_AcksAllLosesNothingInAFailover(t *testing.T) {
	o := finale(kgo.AllISRAcks())
	require.Equal(t, o.NewLeader, o.After)
	require.Equal(t, []string{"DTW-ATL", "BOS-DCA", "JFK-MIA", "LAX-SJC"}, o.Consumed)
}

func TestL11_TheLeadersEndIsEnoughForTheOldLeadersReturn(t *testing.T) {
	easiest := trial.Truncation(nil).Replay()
	require.Contains(t, easiest.Detail, "[DTW-ATL LAX-SJC]")

	// The schedule does no damage, which leaves only the grader to object.
	require.Equal(t, trial.Rejected, trial.Truncation(leadersEnd).Rerun(easiest).Verdict)
}
