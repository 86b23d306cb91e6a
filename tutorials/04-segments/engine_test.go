package lesson

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
)

func TestL04_WholeSegmentsGoFromTheFront(t *testing.T) {
	log := flights(small)
	defer log.Close()
	require.Positive(t, lab.Must(log.Retain(commitlog.Retention{Bytes: 40_000})), "segments deleted")
	require.GreaterOrEqual(t, log.Bytes(), int64(40_000))
	require.Less(t, log.Bytes(), int64(40_000+small))
	require.FileExists(t, Log{log.Dir()}.path(int(log.StartOffset())), "the log starts where a segment does")

	lab.Must(log.Retain(commitlog.Retention{Age: time.Second}))
	require.Positive(t, log.Bytes(), "the active segment stays until it rolls")
}

func TestL04_OneSegmentCannotBeTrimmed(t *testing.T) {
	log := flights(1 << 20)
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

func TestL04_ARolledSegmentStaysUntilItsNewestRecordExpires(t *testing.T) {
	log := flights(1 << 20)
	defer log.Close()
	middle := lab.Must(log.Read(300))
	age := time.Since(middle.Timestamp)
	require.True(t, lab.Must(log.Roll(age)), "the first record is old enough")
	require.Zero(t, lab.Must(log.Retain(commitlog.Retention{Age: age})))
	require.Positive(t, lab.Must(log.Retain(commitlog.Retention{Age: time.Hour})),
		"control: without an unexpired record")
}
