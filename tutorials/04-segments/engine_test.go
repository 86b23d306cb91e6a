package lesson

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
)

func TestL04_OneSegmentCannotBeTrimmed(t *testing.T) {
	log := flights(large)
	defer log.Close()
	require.Zero(t, lab.Must(log.Retain(commitlog.Retention{Bytes: 40_000})), "control: without rolling")
}

// expireBefore applies retention by age and returns the oldest remaining record.
func expireBefore(log *commitlog.Log, cutoff time.Time) record.Record {
	lab.Must(log.Retain(commitlog.Retention{Age: time.Since(cutoff)}))
	return lab.Must(log.Read(log.StartOffset()))
}

func TestL04_ASegmentExpiresWithItsNewestRecord(t *testing.T) {
	log := flights(small)
	defer log.Close()
	first := lab.Must(commitlog.Inspect(nil, log.Dir())).Segments[0]
	require.Zero(t, expireBefore(log, first.Newest.Add(-30*time.Second)).Offset)
	require.Equal(t, first.Next, expireBefore(log, first.Newest.Add(30*time.Second)).Offset,
		"control: without an unexpired record, the segment is deleted")
}

func offsetAfterDeletingAll(rollFirst bool) int {
	log := eightRecords()
	old := log.bases()
	if rollFirst {
		_, end := log.active()
		lab.Check(os.WriteFile(log.path(end), nil, 0o644))
	}
	for _, base := range old {
		lab.Check(os.Remove(log.path(base)))
	}
	return log.Append("JFK")
}

func TestL04_OffsetsContinueAfterEverythingIsDeleted(t *testing.T) {
	_, next := eightRecords().active()
	require.Equal(t, next, offsetAfterDeletingAll(true))
	require.Zero(t, offsetAfterDeletingAll(false), "control: without rolling first")

	log := flights(small)
	end := log.EndOffset()
	require.NoError(t, log.AdvanceLogStart(end)) // delete every record
	require.NoError(t, log.Close())
	log = lab.Must(commitlog.Open(log.Dir(), commitlog.Options{}))
	defer log.Close()
	require.Equal(t, end, lab.Must(log.Append(lab.Values("JFK")...)).BaseOffset)
	_, err := log.Read(0)
	require.ErrorAs(t, err, new(*commitlog.OffsetOutOfRangeError))
}
