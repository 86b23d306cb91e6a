package vfs

import "logbook/engine/internal/disk"

// File system wrappers used by the broker, and their related types.
type (
	// Few is a file system wrapper that keeps only a limited number of file descriptors open, and reopens files on
	// demand.
	Few = disk.FDCache
	// Journal is a write-ahead log that makes appends to many files durable with one fsync. See OpenJournal.
	Journal = disk.Journal
	// JournalOptions configure a Journal. The zero value is usable.
	JournalOptions = disk.JournalOptions
	// JournalDamageError reports that already fsynced records in the write-ahead journal are corrupt.
	JournalDamageError = disk.JournalDamageError
	// DoubtfulBytes describes a file write that may be lost, because its record in the write-ahead journal is corrupt.
	// Any of its fields may be wrong.
	DoubtfulBytes = disk.DoubtfulBytes
	// Section is a byte range of a file for use with sendfile. It must be closed.
	Section = disk.Section
)

// NewFew wraps a file system in a descriptor cache that keeps at most max files open. It closes files that have not
// been used recently and reopens them on demand, so thousands of logs fit within the process's descriptor limit.
func NewFew(below FS, max int) *Few { return disk.NewFDCache(orOS(below), max) }

// OpenJournal wraps a file system with a write-ahead journal for the files under dir. It first replays any journal
// left by a crash. No other process may have those files open.
//
// Errors: errors.ErrUnsupported if the file system cannot sync many files at once (see Flusher), and any error from
// ReplayJournal.
func OpenJournal(base FS, dir string, opt JournalOptions) (*Journal, error) {
	return disk.OpenJournal(orOS(base), dir, opt)
}

// ReplayJournal applies the write-ahead journal in dir to its files, fsyncs them and removes the journal. The files
// must not be open. It does nothing if there is no journal.
//
// Errors: *JournalDamageError, in which case the journal stays in place.
func ReplayJournal(fsys FS, dir string) error { return disk.ReplayJournal(orOS(fsys), dir) }

// ReplayDamagedJournal replays a write-ahead journal that may be corrupt. It applies all intact records. If it finds
// corruption, it calls report and sets the journal aside by adding ".damaged" to its name.
//
// It fails and leaves the journal in place if report returns an error, or if report is nil and data may have been
// lost. If a record is so corrupt that the affected files cannot be identified, it fails without applying anything or
// calling report.
func ReplayDamagedJournal(fsys FS, dir string, report func(*JournalDamageError) error) error {
	return disk.ReplayDamagedJournal(orOS(fsys), dir, report)
}

// View calls fn with the bytes [from, to) of f, memory-mapped from the page cache. It neither copies nor waits for the
// disk. The range must lie within the file. The bytes are read-only and valid until fn returns, and fn must not close
// f.
//
// View returns false if f does not support mmap, the range is not cached, or the file was truncated while fn ran. Fall
// back to ReadAt in that case.
func View(f File, from, to int64, fn func([]byte)) bool { return disk.View(f, from, to, fn) }

// OpenSection returns a byte range of f for sendfile. The section has its own descriptor, so it stays valid if f is
// closed or removed. It returns nil if sendfile is not supported or too many sections are open.
func OpenSection(f File, at, size int64) *Section { return disk.OpenSection(f, at, size) }

// ReadFile returns a whole file of at most limit bytes.
func ReadFile(fsys FS, name string, limit int64) ([]byte, error) {
	return disk.ReadFile(orOS(fsys), name, limit)
}

// Descriptors returns the process's limit on open file descriptors.
func Descriptors() int { return disk.Descriptors() }
