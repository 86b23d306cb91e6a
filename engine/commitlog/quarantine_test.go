package commitlog_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// A broker replaces a corrupt log, but never a directory that may be another program's.
func TestInterruptedQuarantineLeavesALog(t *testing.T) {
	mem := vfs.NewMem()
	l, err := commitlog.Open("log", commitlog.Options{FS: mem})
	require.NoError(t, err)
	_, err = l.Append(record.Record{Value: []byte("a")})
	require.NoError(t, err)
	require.NoError(t, l.Close())

	var crashes []*vfs.Mem
	rng := rand.New(rand.NewPCG(1, 1))
	mem.After = func(vfs.Op) {
		for c := range mem.Crashes(40, rng) {
			crashes = append(crashes, c.FS)
		}
	}
	require.NoError(t, commitlog.QuarantineDir(mem, "log"))
	require.NotEmpty(t, crashes)

	for _, fsys := range crashes {
		files := fsys.Files("log")
		l, err := commitlog.Open("log", commitlog.Options{FS: fsys})
		if err == nil {
			require.NoError(t, l.Close())
		} else {
			require.ErrorAs(t, err, new(*commitlog.CorruptionError), "%v", files)
		}

		require.NoError(t, commitlog.QuarantineDir(fsys, "log"))
		l, err = commitlog.Open("log", commitlog.Options{FS: fsys})
		require.NoError(t, err, "%v", files)
		require.Zero(t, l.EndOffset())
		require.NoError(t, l.Close())
	}
}
