package offsettest_test

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/consumer"
	"logbook/engine/consumer/offsettest"
	"logbook/engine/vfs"
)

func openFiles(fsys vfs.FS, dir string) (consumer.OffsetStore, error) {
	return consumer.NewFileStore(fsys, dir), nil
}

func TestFileStorePasses(t *testing.T) { assert.NoError(t, offsettest.TestStore(openFiles)) }

// inMemory is an incorrect store: it is not durable and allows offset regression.
type inMemory struct {
	mu      sync.Mutex
	offsets map[consumer.OffsetKey]int64
}

func (m *inMemory) Committed(p consumer.OffsetKey) (int64, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	offset, ok := m.offsets[p]
	return offset, ok, nil
}

func (m *inMemory) Commit(p consumer.OffsetKey, offset int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.offsets[p] = offset
	return nil
}

func (m *inMemory) Close() error { return nil }

// zeroMeansUnset is an incorrect store that treats a committed offset of 0 as if nothing had been committed.
type zeroMeansUnset struct{ consumer.OffsetStore }

func (s zeroMeansUnset) Committed(p consumer.OffsetKey) (int64, bool, error) {
	offset, _, err := s.OffsetStore.Committed(p)
	return offset, offset > 0, err
}

// noDirSync skips the directory fsync that makes a rename durable.
type noDirSync struct{ vfs.FS }

func (noDirSync) SyncDir(string) error { return nil }

func TestStoreThatTreatsZeroAsUnsetFails(t *testing.T) {
	err := offsettest.TestStore(func(fsys vfs.FS, dir string) (consumer.OffsetStore, error) {
		return zeroMeansUnset{consumer.NewFileStore(fsys, dir)}, nil
	})
	assert.ErrorContains(t, err, "unset differs from 0: ")
}

func TestStoreWithoutDirectoryFsyncFails(t *testing.T) {
	err := offsettest.TestStore(func(fsys vfs.FS, dir string) (consumer.OffsetStore, error) {
		return openFiles(noDirSync{fsys}, dir)
	})
	assert.ErrorContains(t, err, "every crash: ")
}

func TestInMemoryStoreFails(t *testing.T) {
	err := offsettest.TestStore(func(vfs.FS, string) (consumer.OffsetStore, error) {
		return &inMemory{offsets: map[consumer.OffsetKey]int64{}}, nil
	})
	for _, want := range []string{"regression: ", "misuse: ", "restart: "} {
		assert.ErrorContains(t, err, want)
	}
}
