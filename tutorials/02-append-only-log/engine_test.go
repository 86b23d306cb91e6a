package lesson

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

func TestL02_ThePageCacheSurvivesAKill(t *testing.T) {
	require.Equal(t, 5, engineSurvivors(commitlog.SyncOS, (*vfs.Mem).Kill))
	require.Zero(t, engineSurvivors(commitlog.SyncOS, (*vfs.Mem).LosePower), "control: without the page cache")
}

func TestL02_ConcurrentWritersShareAnFsync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // a fake clock, so the machine's speed does not matter
		require.LessOrEqual(t, countFsyncs(64, 1), int64(2))
		require.EqualValues(t, 64, countFsyncs(1, 64), "control: without concurrent writers")
	})
}

func readAfterDeleting(extension string) (record.Record, error) {
	options := commitlog.Options{FS: vfs.NewMem()}
	log := lab.Must(commitlog.Open("log", options))
	for _, flight := range lab.Departures(0, 100) {
		lab.Must(log.Append(flight))
	}
	lab.Check(log.Close())

	lab.Check(options.FS.Remove("log/00000000000000000000" + extension))
	log, err := commitlog.Open("log", options)
	if err != nil {
		return record.Record{}, err
	}
	defer log.Close()
	return log.Read(42)
}

func TestL02_TheIndexIsRebuiltFromTheLog(t *testing.T) {
	require.Equal(t, lab.Departures(42, 43)[0].Value, lab.Must(readAfterDeleting(".index")).Value)

	_, err := readAfterDeleting(".log")
	require.ErrorAs(t, err, new(*commitlog.CorruptionError), "control: without the log file")
}

func TestL02_ALogHasOneWriter(t *testing.T) {
	options := commitlog.Options{FS: vfs.NewMem()}
	first := lab.Must(commitlog.Open("log", options))
	_, err := commitlog.Open("log", options)
	require.ErrorAs(t, err, new(*commitlog.LockedError), "two writers would assign the same offsets")

	require.NoError(t, first.Close())
	_, err = commitlog.Open("log", options)
	require.NoError(t, err, "control: without the first writer")
}
