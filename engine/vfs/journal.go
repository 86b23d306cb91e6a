package vfs

import "logbook/engine/internal/storage/disk"

// Journal is a write-ahead log that makes appends to many files durable with one fsync. See OpenJournal.
type Journal = disk.Journal

// JournalOptions configure a Journal. The zero value is usable.
type JournalOptions = disk.JournalOptions

// JournalDamageError reports that already fsynced records in the write-ahead journal are corrupt.
type JournalDamageError = disk.JournalDamageError

// DoubtfulBytes describes a file write that may be lost, because its record in the write-ahead journal is corrupt.
// Any of its fields may be wrong.
type DoubtfulBytes = disk.DoubtfulBytes

// OpenJournal wraps a file system with a write-ahead journal for the files under dir. It first replays any journal
// left by a crash. No other process may have those files open.
//
// Errors: errors.ErrUnsupported if the file system cannot sync many files at once (see Flusher), and any error from
// ReplayJournal.
func OpenJournal(base FS, dir string, opt JournalOptions) (*Journal, error) {
	return disk.OpenJournal(disk.Anchor(orOS(base), dir), dir, opt)
}

// ReplayJournal applies the write-ahead journal in dir to its files, fsyncs them and removes the journal. The files
// must not be open. It does nothing if there is no journal.
//
// Errors: *JournalDamageError, in which case the journal stays in place. It also fails if a journal that was in use has
// been deleted.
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
