package commitlog_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

func TestRepairNeedsPathToGuard(t *testing.T) {
	root := t.TempDir()
	linked, target := filepath.Join(root, "data/topics/t"), filepath.Join(root, "disk/t")
	guard := filepath.Join(root, "data/all", commitlog.LockName)
	require.NoError(t, os.MkdirAll(target, 0o700))
	require.NoError(t, os.MkdirAll(filepath.Dir(linked), 0o700))
	require.NoError(t, os.Symlink(target, linked))

	broker := open(t, filepath.Dir(guard), commitlog.Options{})
	l := open(t, linked, commitlog.Options{Guard: guard})
	appendN(t, l, 3)
	require.NoError(t, l.Close())

	breakAndRepair := func(dir string) error {
		require.NoError(t, os.RemoveAll(filepath.Join(dir, "checkpoint")))
		plan, err := commitlog.PlanRepair(nil, dir, nil)
		require.NoError(t, err)
		return plan.Apply()
	}

	var locked *commitlog.LockedError
	assert.ErrorAs(t, breakAndRepair(linked), &locked)
	assert.ErrorContains(t, breakAndRepair(target), "name it through the broker's data directory")
	assert.NoFileExists(t, filepath.Join(target, "checkpoint"))

	backup := filepath.Join(root, "backup/t")
	require.NoError(t, os.CopyFS(backup, os.DirFS(target)))
	assert.ErrorContains(t, breakAndRepair(backup), `if it is a copy, delete its file "lock"`)
	require.NoError(t, os.Remove(filepath.Join(backup, commitlog.LockName)))
	assert.NoError(t, breakAndRepair(backup))

	require.NoError(t, broker.Close())
	require.NoError(t, os.Remove(guard))
	assert.NoError(t, breakAndRepair(linked), "the data directory has lost only its lock file")
}

func TestWasRepaired(t *testing.T) {
	wasRepaired := func(m *vfs.Mem) bool {
		names, err := m.ReadDir("log")
		require.NoError(t, err)
		return commitlog.WasRepaired(names)
	}

	m := logToBreak(t, record.V2, true)
	assert.False(t, wasRepaired(m))
	require.NoError(t, commitlog.QuarantineDir(m, "log"))
	assert.False(t, wasRepaired(m))

	m = logToBreak(t, record.V2, true)
	require.NoError(t, m.Remove("log/checkpoint"))
	require.NoError(t, repair(t, m, "checkpoint").Close())
	assert.True(t, wasRepaired(m))
}

// The refusal's advice for a corrupt lock file: the broker rewrites it, even that of a corrupt log.
func TestRepairAfterCorruptLockFile(t *testing.T) {
	const dir = "data/topics/t/partition-000000"
	mem := vfs.NewMem()
	require.NoError(t, mem.MkdirAll("data/metadata"))
	broker := commitlog.Options{FS: mem, Guard: "data/metadata/lock"}
	l, err := commitlog.Open(dir, broker)
	require.NoError(t, err)
	_, err = l.Append(record.Record{Value: []byte("a")})
	require.NoError(t, err)
	require.NoError(t, l.Close())

	require.NoError(t, mem.Remove(dir+"/checkpoint"))
	mem.Edit(dir+"/lock", func([]byte) []byte { return []byte("../../../metadXta/lock") })
	plan, err := commitlog.PlanRepair(mem, dir, nil)
	require.NoError(t, err)
	require.ErrorAs(t, plan.Apply(), new(*commitlog.UnreachableGuardError))

	_, err = commitlog.Open(dir, broker)
	require.ErrorAs(t, err, new(*commitlog.CorruptionError))
	assert.NoError(t, plan.Apply())
}
