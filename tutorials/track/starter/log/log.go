// Package log is a log in a directory. It grows over three lessons:
//
//   - 02: Append, Read, Records and the offsets, in one file of frames.
//   - 03: acknowledged records survive a kill, a power failure and disk errors.
//   - 04: the file is split into segments, and Retain deletes the oldest.
//
// Before you begin: how do you find the next offset after a restart? What can Open find if the power
// failed during an append, and how can it tell? After a failed fsync, which bytes are on disk?
//
// Write Open and Append first. "make step N=02" gives a verdict on these two alone.
package log

import (
	"iter"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
	"logbook/tutorials/track/judge"
)

// Log is an append-only log. It need not be safe for concurrent use.
type Log struct{}

// Open opens or creates the log in dir. File names end in .log. From lesson 04 on, the log rolls to a new segment once
// the active one reaches segmentBytes.
//
// Use fsys for all disk access, so that the grader can inject faults. A power failure can lose data written since the
// last File.Sync, and files created since the last SyncDir of their directory.
func Open(fsys vfs.FS, dir string, segmentBytes int64) (*Log, error) {
	panic(judge.YourTurn("write Open in log.go"))
}

// Append stores records at the next offsets, all with the same timestamp, and returns the offsets and the timestamp.
// From lesson 03 on, the records must be durable when it returns. Headers are not stored.
//
// It accepts a record or a batch of up to 1 MB, even if that is more than segmentBytes.
// It ignores the Offset and Timestamp that the records already have.
func (l *Log) Append(records ...record.Record) (commitlog.Appended, error) {
	panic(judge.YourTurn("write Append in log.go"))
}

// Read returns the record at an offset. If there is none, it returns an error such as
// *commitlog.OffsetOutOfRangeError.
func (l *Log) Read(offset int64) (record.Record, error) {
	panic(judge.YourTurn("write Read in log.go"))
}

// Records returns the records from an offset to the end.
func (l *Log) Records(from int64) iter.Seq2[record.Record, error] {
	panic(judge.YourTurn("write Records in log.go"))
}

// StartOffset is the first offset that can be read.
func (l *Log) StartOffset() int64 { panic(judge.YourTurn("write StartOffset in log.go")) }

// EndOffset is the offset that the next record gets.
func (l *Log) EndOffset() int64 { panic(judge.YourTurn("write EndOffset in log.go")) }

// Retain deletes the oldest segments as long as at least keep bytes would remain, but never the active segment
// (lesson 04).
func (l *Log) Retain(keep int64) error {
	panic(judge.YourTurn("write Retain in log.go"))
}

// Close closes the files.
func (l *Log) Close() error { return nil }
