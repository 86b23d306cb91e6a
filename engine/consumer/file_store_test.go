package consumer_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/consumer"
	"logbook/engine/vfs"
)

func TestCorruptOffsetFilesAreReportedAndPreserved(t *testing.T) {
	root := t.TempDir()
	store := consumer.NewFileStore(nil, root)
	key := consumer.OffsetKey{Consumer: "worker", Topic: "events"}
	require.NoError(t, store.Commit(key, 3))
	file := filepath.Join(root, "worker", "events", "partition-000000.offset")
	good, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.JSONEq(t, `{"version":1,"offset":3}`, string(good))
	for name, bad := range map[string]string{
		"not JSON": "{", "empty": "", "missing field": `{"version":1}`, "wrong type": `{"version":1,"offset":"3"}`,
		"negative": `{"version":1,"offset":-3}`, "unknown version": `{"version":2,"offset":3}`,
		"a fraction": `{"version":1,"offset":3.5}`, "trailing": string(good) + "x", "unknown field": `{"version":1,"offset":3,"x":0}`,
	} {
		require.NoError(t, os.WriteFile(file, []byte(bad), 0o644))
		var ce *consumer.OffsetCorruptionError
		require.ErrorAs(t, store.Commit(key, 4), &ce, name)
		assert.Equal(t, file, ce.File)
		_, _, err := store.Committed(key)
		require.ErrorAs(t, err, &ce, name)
		after, err := os.ReadFile(file)
		require.NoError(t, err)
		assert.Equal(t, bad, string(after), name)
	}
}

// exhaustedFS fails every OpenRead with EMFILE.
type exhaustedFS struct{ vfs.FS }

func (exhaustedFS) OpenRead(name string) (vfs.File, error) {
	return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.EMFILE}
}

// A transient open error is not reported as corruption.
func TestOpenErrorIsNotCorruption(t *testing.T) {
	m := vfs.NewMem()
	key := consumer.OffsetKey{Consumer: "worker", Topic: "events"}
	require.NoError(t, consumer.NewFileStore(m, "offsets").Commit(key, 3))
	_, _, err := consumer.NewFileStore(exhaustedFS{m}, "offsets").Committed(key)
	require.ErrorIs(t, err, syscall.EMFILE)
	_, corrupt := errors.AsType[*consumer.OffsetCorruptionError](err)
	assert.False(t, corrupt)
}
