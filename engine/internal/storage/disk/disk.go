// Package disk implements the broker's file system wrappers. FDCache limits the number of open file descriptors, and
// Journal makes appends to many files durable with one fsync. Package vfs exports both.
package disk

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"syscall"
)

// FS and File are the same types as vfs.FS and vfs.File, where they are documented. They are declared again here to
// avoid an import cycle.
type (
	FS = interface {
		Create(name string) (File, error)
		Open(name string) (File, error)
		OpenRead(name string) (File, error)
		MkdirAll(dir string) error
		ReadDir(dir string) ([]string, error)
		Rename(from, to string) error
		Remove(name string) error
		SyncDir(dir string) error
		Lock(name string) (io.Closer, error)
	}
	File = interface {
		io.ReaderAt
		io.WriterAt
		io.Closer
		Size() (int64, error)
		NextData(from int64) (int64, error)
		Truncate(size int64) error
		Sync() error
	}
)

// ErrRemoved means that a file was unlinked while open, so syncing it cannot make its data durable.
var ErrRemoved = errors.New("the file was removed while it was open")

// TempSuffix is the suffix of the temporary files that are used to replace a file atomically.
const TempSuffix = ".tmp"

// RepairMarker is an empty file in a log's directory. A repair that gives up records writes it, so that a broker knows that
// other replicas may have more than this one.
const RepairMarker = "lost-records"

// SuspectMarker is an empty file in a log's directory. The log may have lost its last records, so
// the groups that are beyond its end must be rewound before it leads.
const SuspectMarker = "check-groups"

// OldCopyConsent is an empty file that an operator creates in a data directory. The broker's next
// start then rejoins the quorum, although the directory is an old copy.
const OldCopyConsent = "accept-old-copy"

// IsReadOnly reports whether err means that the file system is mounted read-only or that permission is denied.
func IsReadOnly(err error) bool {
	return errors.Is(err, syscall.EROFS) || errors.Is(err, fs.ErrPermission)
}

// IsFull reports whether err means that the disk is full or that a quota is used up.
func IsFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ReadFile returns a whole file of at most limit bytes.
func ReadFile(fsys FS, name string, limit int64) ([]byte, error) {
	f, err := fsys.OpenRead(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, fmt.Errorf("%s is %d bytes, which exceeds the limit of %d", name, size, limit)
	}
	data := make([]byte, size)
	n, err := f.ReadAt(data, 0)
	if err == io.EOF && int64(n) == size {
		err = nil
	}
	return data[:n], err
}
