package consumer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"

	"logbook/engine/internal/commitguard"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/vfs"
)

// FileStore stores committed offsets in one JSON file per consumer and partition:
//
//	root/analytics-worker/orders/partition-000000.offset   {"version":1,"offset":123}
//
// A commit replaces the file atomically. The layout is compatible with the Python event log whose data Logbook can
// import (PyStream).
type FileStore struct {
	fs     vfs.FS
	root   string
	guard  commitguard.Guard
	mu     sync.Mutex // held while a commit compares its offset with the stored one and writes the file
	synced sync.Map   // files whose directory entry has been fsynced
}

// NewFileStore returns a store in the directory root, which the first commit creates. A nil fsys means vfs.OS.
func NewFileStore(fsys vfs.FS, root string) *FileStore {
	if fsys == nil {
		fsys = vfs.OS
	}
	return &FileStore{fs: disk.Anchor(fsys, root), root: root, guard: commitguard.ForDirectory(fsys, root)}
}

func (s *FileStore) file(p OffsetKey) string {
	return filepath.Join(s.root, p.Consumer, p.Topic, fmt.Sprintf("partition-%06d.offset", p.Partition))
}

// Committed implements OffsetStore.
func (s *FileStore) Committed(p OffsetKey) (int64, bool, error) {
	if err := p.Validate(); err != nil {
		return 0, false, err
	}
	file := s.file(p)
	data, err := vfs.ReadFile(s.fs, file, 1000)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	if _, refused := errors.AsType[*fs.PathError](err); refused && !errors.Is(err, syscall.EISDIR) { // an OS error such as EMFILE is not corruption
		return 0, false, fmt.Errorf("consumer: reading the committed offset of %s: %w", p, err)
	}
	if err != nil {
		return 0, false, &OffsetCorruptionError{File: file, Reason: "cannot read the file", Err: err}
	}
	offset, err := decodeOffset(data)
	if err != nil {
		return 0, false, &OffsetCorruptionError{File: file, Reason: "invalid content", Err: err}
	}
	// An earlier process may have crashed between the rename and the directory fsync. Fsync now, so that a power failure
	// cannot roll back an offset that was returned.
	if _, ok := s.synced.Load(file); !ok {
		if err := s.fs.SyncDir(filepath.Dir(file)); err != nil {
			return 0, false, fmt.Errorf("consumer: reading the committed offset of %s: %w", p, err)
		}
		s.synced.Store(file, true)
	}
	return offset, true, nil
}

// Commit implements OffsetStore.
func (s *FileStore) Commit(p OffsetKey, offset int64) error {
	if err := s.guard.Check(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	old, ok, err := s.Committed(p)
	if err != nil {
		return err
	}
	if err := checkCommit(p, old, ok, offset); err != nil {
		return err
	}
	file := s.file(p)
	if err := s.fs.MkdirAll(filepath.Dir(file)); err != nil {
		return fmt.Errorf("consumer: creating the offset directory for %s: %w", p, err)
	}
	if err := vfs.WriteFileAtomic(s.fs, file, encodeOffset(offset)); err != nil {
		s.synced.Delete(file)
		return fmt.Errorf("consumer: writing the committed offset of %s: %w", p, err)
	}
	return nil
}

// Close implements OffsetStore; there is nothing to close.
func (s *FileStore) Close() error { return nil }

func checkCommit(p OffsetKey, old int64, ok bool, offset int64) error {
	if offset < 0 {
		return &NegativeOffsetError{Key: p, Offset: offset}
	}
	if ok && offset < old {
		return &OffsetRegressionError{Key: p, Committed: old, Wanted: offset}
	}
	return nil
}

func encodeOffset(offset int64) []byte {
	return fmt.Appendf(nil, "{\"version\":1,\"offset\":%d}\n", offset)
}

func decodeOffset(data []byte) (int64, error) {
	var raw struct {
		Version *int   `json:"version"`
		Offset  *int64 `json:"offset"`
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(&raw); err != nil {
		return 0, err
	}
	switch {
	case d.More():
		return 0, errors.New("unexpected data after the JSON object in the offset file")
	case raw.Version == nil || raw.Offset == nil:
		return 0, errors.New("missing version or offset field in the offset file")
	case *raw.Version != 1:
		return 0, fmt.Errorf("the offset file has unsupported version %d; expected 1", *raw.Version)
	case *raw.Offset < 0:
		return 0, fmt.Errorf("the stored offset %d is negative", *raw.Offset)
	}
	return *raw.Offset, nil
}
