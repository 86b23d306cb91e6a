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
		"incomplete": torn(100),
		"malformed":  []byte("this is not a frame"),
		"stale":      frameAt(2),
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

// flipBit returns an edit that corrupts the flight at an offset.
func flipBit(offset int) func([]byte) []byte {
	return func(file []byte) []byte {
		start := 0
		for before := range offset {
			start += len(frameAt(before))
		}
		file[start+100] ^= 1
		return file
	}
}

func TestL03_AnOldFlippedBitIsFoundWhenItsBatchIsRead(t *testing.T) {
	dir := crashedLog(nil)
	file := flipBit(1)(lab.Must(os.ReadFile(dir + logFile)))
	require.NoError(t, os.WriteFile(dir+logFile, file, 0o644))

	log, err := commitlog.Open(dir, commitlog.Options{})
	require.NoError(t, err)
	_, err = log.Read(0)
	require.NoError(t, err)
	_, err = log.Read(1)
	require.ErrorAs(t, err, new(*commitlog.CorruptionError))
	require.ErrorAs(t, log.Verify(), new(*commitlog.CorruptionError), "what scrubbing calls")
	require.NoError(t, log.Close())

	require.Contains(t, reopen(flippedLog(), commitlog.Options{}), "CorruptionError",
		"control: without the saved index")
}

// smallLog returns options with small files, which keep the simulated disk fast.
func smallLog(disk *vfs.Mem) commitlog.Options {
	return commitlog.Options{FS: disk, SegmentBytes: 4096}
}

func TestL03_ALowSyncMarkLosesRecordsOnlyAfterASecondFault(t *testing.T) {
	disk := vfs.NewMem()
	log := lab.Must(commitlog.Open("log", smallLog(disk)))
	defer log.Close()
	for _, flight := range lab.Departures(0, stored) {
		lab.Must(log.Append(flight))
	}

	require.Equal(t, fmt.Sprint(stored, " records"), reopen("log", smallLog(disk.LosePower())))

	corrupted := disk.LosePower()
	corrupted.Edit("log"+logFile, flipBit(stored-1))
	require.Contains(t, reopen("log", smallLog(corrupted)), "CorruptionError", "no crash flips a bit")

	zeroEnd := func(file []byte) []byte {
		clear(file[700:])
		return file
	}
	corrupted = disk.LosePower()
	corrupted.Edit("log"+logFile, zeroEnd)
	require.Equal(t, fmt.Sprint(stored-1, " records"), reopen("log", smallLog(corrupted)))

	corrupted = disk.Kill() // the page cache keeps the latest mark
	corrupted.Edit("log"+logFile, zeroEnd)
	require.Contains(t, reopen("log", smallLog(corrupted)), "CorruptionError",
		"control: without the low mark")
}

func TestL03_RecoveryRewritesWhatAFailedFsyncSkipped(t *testing.T) {
	disk := vfs.NewMem()
	log := lab.Must(commitlog.Open("log", smallLog(disk)))
	failNextFsync(disk)
	_, err := log.Append(lab.Values("DTW")...)
	require.ErrorIs(t, err, syscall.EIO)

	disk = disk.Kill()
	require.NoError(t, lab.Must(disk.Open("log"+logFile)).Sync())
	require.Equal(t, "0 records", reopen("log", smallLog(disk.LosePower())),
		"control: with an fsync but no rewrite")

	log = lab.Must(commitlog.Open("log", smallLog(disk)))
	defer log.Close()
	require.Equal(t, "1 records", reopen("log", smallLog(disk.LosePower())))
}
