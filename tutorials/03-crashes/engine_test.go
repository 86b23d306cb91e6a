package lesson

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/commitlog/logtest"
	"logbook/engine/lab"
	"logbook/engine/vfs"
)

func fileSize(dir string) int { return len(lab.Must(os.ReadFile(dir + logFile))) }

var strict = commitlog.Options{Recovery: commitlog.Strict}

func TestL03_RecoveryTruncatesAnInvalidTailUnlessStrict(t *testing.T) {
	valid := fileSize(crashedLog(nil))
	for name, tail := range map[string][]byte{
		"incomplete":      torn(100),
		"malformed":       []byte("this is not a frame"),
		"not consecutive": frameAt(stored + 1),
	} {
		dir := crashedLog(tail)
		require.Contains(t, reopen(dir, strict), "CorruptionError", name)
		require.Equal(t, valid+len(tail), fileSize(dir), "control: Strict leaves the %s tail alone", name)

		require.Equal(t, fmt.Sprint(stored, " records"), reopen(dir, commitlog.Options{}), name)
		require.Equal(t, valid, fileSize(dir), name)
	}
}

func loseLastFrame(updateMark bool) string {
	disk := vfs.NewMem()
	log := lab.Must(commitlog.Open("log", commitlog.Options{FS: disk}))
	initialMark := lab.Must(vfs.ReadFile(disk, "log/mark", 1<<20)) // read at most 1 MiB
	for _, flight := range lab.Departures(0, stored) {
		lab.Must(log.Append(flight))
	}
	lastFrame := int(log.Bytes()) - len(frameAt(stored-1)) // where it starts

	disk = disk.Kill()
	disk.Edit("log"+logFile, func(file []byte) []byte { return file[:lastFrame] })
	if !updateMark {
		disk.Edit("log/mark", func([]byte) []byte { return initialMark })
	}
	return reopen("log", commitlog.Options{FS: disk})
}

func TestL03_TheSyncMarkExposesLostRecords(t *testing.T) {
	require.Contains(t, loseLastFrame(true), "CorruptionError")
	require.Equal(t, fmt.Sprint(stored-1, " records"), loseLastFrame(false), "control: without the sync mark")
}

func newFileSurvives(syncDirectory bool) bool {
	disk := vfs.NewMem()
	lab.Check(disk.MkdirAll("data"))
	file := lab.Must(disk.Create("data/new.log"))
	lab.Must(file.WriteAt([]byte("DTW to LAS"), 0))
	lab.Check(file.Sync())
	if syncDirectory {
		lab.Check(disk.SyncDir("data"))
	}
	_, err := disk.LosePower().Open("data/new.log")
	return err == nil
}

func TestL03_ANewFileNeedsADirectoryFsync(t *testing.T) {
	require.True(t, newFileSurvives(true))
	require.False(t, newFileSurvives(false), "control: without the directory fsync")

	disk := vfs.NewMem()
	lab.Must(lab.Must(commitlog.Open("log", commitlog.Options{FS: disk})).Append(lab.Values("DTW")...))
	require.Equal(t, "1 records", reopen("log", commitlog.Options{FS: disk.LosePower()}), "the engine's new file")
}

func TestL03_AFailedFsyncStopsTheLog(t *testing.T) {
	disk := vfs.NewMem()
	appendAfterFailure := func(log logtest.Log) error {
		failNextFsync(disk)
		_, err := log.Append(lab.Values("DTW")...)
		require.ErrorIs(t, err, syscall.EIO)
		_, err = log.Append(lab.Values("HNL")...) // the disk works again
		return err
	}
	log := lab.Must(commitlog.Open("log", commitlog.Options{FS: disk}))
	require.ErrorIs(t, appendAfterFailure(log), syscall.EIO)

	naive := lab.Must(logtest.Naive{NoPoison: true}.Open(disk, "naive"))
	require.NoError(t, appendAfterFailure(naive), "control: a log that forgets the failure")
}
