package commitlog

import (
	"errors"
	"fmt"
	"io/fs"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/internal/shell"
)

var (
	// ErrClosed is returned by operations on a closed log.
	ErrClosed = fault.New(failure.Unavailable, 0, "commitlog: log is closed; reopen it")
	// ErrEmptyAppend is returned by an append without records.
	ErrEmptyAppend = fault.New(failure.BadRequest, fault.InvalidRecord, "commitlog: nothing to append")
)

// CorruptionError reports a corrupt or missing file. Nothing on disk has been changed.
type CorruptionError struct {
	File     string // path of the corrupt file
	Position int64  // byte position of the corruption, or -1 for the whole file
	Offset   int64  // record offset expected at Position, or -1
	Reason   string
	Remedy   string
	Err      error // cause, if there is one: a *record.FrameError, fs.ErrNotExist, …
}

func (e *CorruptionError) Error() string {
	s := "commitlog: " + e.File
	if e.Position >= 0 {
		s += fmt.Sprintf(" at byte %d", e.Position)
	}
	if e.Offset >= 0 {
		s += fmt.Sprintf(" (offset %d)", e.Offset)
	}
	s += " is corrupt: " + e.Reason
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	return s + "; " + e.Remedy
}

func (*CorruptionError) Fault() (failure.Code, fault.Number) { return failure.Damaged, 0 }

func (e *CorruptionError) Unwrap() error { return e.Err }

const (
	remedyTail = "nothing was changed; if these bytes were never acknowledged, " +
		"open the log with TruncateTail to discard them"

	// remedyForeign is for Apache Kafka's files, which logbook repair refuses.
	remedyForeign = "nothing was changed; use a complete replica or copy of the partition instead"
)

// remedyRepair is the remedy for a corrupt or missing file of the log in dir. It offers no backup:
// an older copy of one file does not match the others, and would overwrite intact records.
func remedyRepair(dir string) string {
	return "nothing was changed; run `logbook repair " + shell.QuotePath(dir) +
		"` to see what can be salvaged"
}

// isAccessError reports whether err is an operating system error, such as EACCES or EMFILE, as opposed to a corrupt or
// missing file.
func isAccessError(err error) bool {
	_, is := errors.AsType[*fs.PathError](err)
	return is && !errors.Is(err, fs.ErrNotExist)
}

// OffsetOutOfRangeError means that a read or truncation used an offset outside the log.
type OffsetOutOfRangeError struct {
	Offset     int64
	Start, End int64 // the log holds offsets Start to End-1
}

func (e *OffsetOutOfRangeError) Error() string {
	if e.Offset < e.Start {
		return fmt.Sprintf("commitlog: offset %d is below the log start offset %d (the log end offset is %d)",
			e.Offset, e.Start, e.End)
	}
	return fmt.Sprintf("commitlog: offset %d is out of range (log start offset %d, log end offset %d)",
		e.Offset, e.Start, e.End)
}

func (*OffsetOutOfRangeError) Fault() (failure.Code, fault.Number) { return failure.OutOfRange, 0 }

// NotALogError means that a directory holds something other than a log.
type NotALogError struct {
	Dir    string
	Reason string
}

func (e *NotALogError) Error() string {
	return fmt.Sprintf("commitlog: %s is not a log: %s; use an existing log directory, or an empty or new one",
		e.Dir, e.Reason)
}

func (*NotALogError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }

// FormatMismatchError means that Options.Format differs from the existing log's format.
type FormatMismatchError struct {
	Dir            string
	Stored, Wanted int
}

func (e *FormatMismatchError) Error() string {
	return fmt.Sprintf("commitlog: the log in %s has format %d, not %d; "+
		"leave the format unset, or copy the records to a new log", e.Dir, e.Stored, e.Wanted)
}

func (*FormatMismatchError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }

// LockedError means that another process, or another Log in this one, has the log open.
type LockedError struct {
	Dir string
	Err error
}

func (e *LockedError) Error() string {
	return fmt.Sprintf("commitlog: the log in %s is open elsewhere and locked; close it there first "+
		`(inspecting a log needs no lock); do not delete the file "lock", `+
		"because two writers corrupt a log", e.Dir)
}

func (*LockedError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }

func (e *LockedError) Unwrap() error { return e.Err }

// TooLargeError means that a key, record or batch exceeds a size limit.
type TooLargeError struct {
	What  string // "key", "record" or "batch"
	Index int    // index of the record within the append
	Size  int    // bytes
	Limit int
}

func (e *TooLargeError) Error() string {
	what := fmt.Sprintf("the %s of record %d", e.What, e.Index)
	remedy := "split it, or raise the topic's max.message.bytes or the limit in commitlog.Options"
	switch e.What {
	case "key":
		remedy = "shorten it, or raise commitlog.Options.MaxKeyBytes"
	case "record":
		what = fmt.Sprintf("record %d", e.Index)
	case "batch":
		what = "the batch"
	}
	return fmt.Sprintf("commitlog: %s has %d bytes, the limit is %d; %s", what, e.Size, e.Limit, remedy)
}

func (*TooLargeError) Fault() (failure.Code, fault.Number) { return failure.TooLarge, 0 }

// PoisonedError means that a write or fsync failed, leaving the on-disk state unknown. Acknowledged records remain
// readable, but appends are rejected until the log is reopened.
type PoisonedError struct {
	Dir   string
	Cause error
}

func (e *PoisonedError) Error() string {
	return fmt.Sprintf("commitlog: a write to the log in %s failed: %v; appends are rejected until the log is reopened",
		e.Dir, e.Cause)
}

func (*PoisonedError) Fault() (failure.Code, fault.Number) {
	return failure.Unavailable, fault.KafkaStorageError
}

func (e *PoisonedError) Unwrap() error { return e.Cause }

// UnreachableGuardError reports a log whose lock file names a guard (Options.Guard) that its path
// does not lead to. The broker that holds the guard may be running, so the log was not repaired.
type UnreachableGuardError struct{ Dir string }

func (e *UnreachableGuardError) Error() string {
	return fmt.Sprintf("commitlog: the log in %s belongs to a broker, whose lock and journal cannot "+
		"be found from that path; nothing was repaired; name it through the broker's data directory "+
		"or, if it is a copy, delete its file %q; if the path is right, that file is corrupt: "+
		"start the broker and stop it again, which rewrites the file", e.Dir, LockName)
}

func (*UnreachableGuardError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }
