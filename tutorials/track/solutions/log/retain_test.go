package log

import (
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// The grader does not ask this of readers, but they copy the solution.
func TestRetriedRetainLeavesNoGap(t *testing.T) {
	const segments = 4
	for n := 1; n <= 2*(segments-1); n++ { // a Remove and a SyncDir for each old segment
		disk := vfs.NewMem()
		l, err := Open(disk, "log", 1)
		require.NoError(t, err)
		for range segments {
			_, err := l.Append(record.Record{})
			require.NoError(t, err)
		}

		disk.Before = vfs.FailNth(disk.Ops()+n, syscall.EIO)
		require.ErrorIs(t, l.Retain(0), syscall.EIO)
		assert.ErrorContains(t, l.Retain(0), "must be reopened")

		for crash := range disk.Crashes(8, rand.New(rand.NewPCG(1, 2))) {
			l, err := Open(crash.FS, "log", 1)
			require.NoError(t, err, "operation %d failed", n)
			require.NoError(t, l.Retain(0))
			assert.EqualValues(t, segments-1, l.StartOffset())
			assert.EqualValues(t, segments, l.EndOffset())
		}
	}
}
