package commitlog_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/vfs"
)

// unlistedSegments counts the closed segments that the checkpoint does not list.
func unlistedSegments(t *testing.T, disk *vfs.Mem) (n int) {
	in, err := commitlog.Inspect(disk, "log")
	require.NoError(t, err)
	for _, s := range in.Segments {
		if s.Closed && !s.Known {
			n++
		}
	}
	return n
}

// withUnlistedRolls returns a log whose last two rolls are not in the checkpoint.
func withUnlistedRolls(t *testing.T) *clockedLog {
	l := openClocked(t, commitlog.Options{})
	l.addDistinct(130)
	for unlistedSegments(t, l.disk) < 2 {
		require.Less(t, l.EndOffset(), int64(140), "rolls share no checkpoint")
		l.addDistinct(1)
	}
	return l
}

func TestCrashesOfRollsThatShareACheckpoint(t *testing.T) {
	l := withUnlistedRolls(t)
	for range 2 {
		acknowledged := l.EndOffset()
		atEachCrash(l.disk, 2, 1, func(disk *vfs.Mem, what string) {
			recovered := open(t, "log", commitlog.Options{FS: disk})
			require.GreaterOrEqual(t, recovered.EndOffset(), acknowledged, what)
			require.Len(t, readValues(t, recovered), int(recovered.EndOffset()), what)
		})
		l.addDistinct(1)
	}
	l.disk.After = nil
}

func TestLossOfAnUnlistedSegmentIsDetected(t *testing.T) {
	l := withUnlistedRolls(t)
	for lost := range int64(3) {
		disk := l.disk.LosePower()
		for i := range lost + 1 {
			require.NoError(t, disk.Remove(segmentFile(l.EndOffset()-i)))
		}
		_, err := commitlog.Open("log", commitlog.Options{FS: disk})
		assert.ErrorAs(t, err, new(*commitlog.CorruptionError), "%d files are lost", lost+1)
	}
}

func TestCloseListsEverySegment(t *testing.T) {
	l := withUnlistedRolls(t)
	require.NoError(t, l.Close())
	assert.Zero(t, unlistedSegments(t, l.disk))
}
