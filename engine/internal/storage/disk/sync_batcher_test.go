package disk_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

// Files whose fsyncs were batched survive a crash, even if one shared flush fails.
func TestBatchedSyncs(t *testing.T) {
	for name, broken := range map[string]bool{"flushes": false, "a flush that fails": true} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			disk.Flushes = true
			require.NoError(t, disk.MkdirAll("d"))
			fsys, err := vfs.OpenJournal(disk, "d", vfs.JournalOptions{})
			require.NoError(t, err)
			var flushes atomic.Int64
			disk.Inject(func(op vfs.Op) error {
				if op.Kind == vfs.OpSync && op.Name == "d" {
					if n := flushes.Add(1); broken && n == 1 {
						return errors.New("injected flush failure")
					}
				}
				return nil
			})
			fsys.Begin()
			var all sync.WaitGroup
			var failed atomic.Int64
			for i := range 200 {
				all.Go(func() {
					if err := vfs.WriteFileAtomic(fsys, filepath.Join("d", fmt.Sprint(i)), []byte("x")); err != nil {
						failed.Add(1) // count the files whose data the injected flush failure lost
					}
				})
			}
			all.Wait()
			fsys.End()
			assert.Equal(t, broken, failed.Load() > 0)
			disk.Inject(nil)
			names, err := disk.LosePower().ReadDir("d")
			require.NoError(t, err)
			assert.GreaterOrEqual(t, len(names), 200-int(failed.Load()))
			require.NoError(t, fsys.Close())
		})
	}
}

func TestBatchedSyncsOnRealDisk(t *testing.T) {
	dir := t.TempDir()
	fsys, err := vfs.OpenJournal(vfs.OS, dir, vfs.JournalOptions{})
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip("syncfs is not available")
	}
	require.NoError(t, err)
	defer fsys.Close()
	fsys.Begin()
	defer fsys.End()
	var all sync.WaitGroup
	for i := range 50 {
		all.Go(func() {
			sub := filepath.Join(dir, "a", fmt.Sprint(i))
			assert.NoError(t, fsys.MkdirAll(sub))
			assert.NoError(t, vfs.WriteFileAtomic(fsys, filepath.Join(sub, "f"), []byte("x")))
		})
	}
	all.Wait()
	names, err := fsys.ReadDir(filepath.Join(dir, "a"))
	require.NoError(t, err)
	assert.Len(t, names, 50)
}
