package foreign

import "fmt"

// LayoutError reports that a directory does not have the expected layout.
type LayoutError struct {
	Path   string
	Reason string
}

func (e *LayoutError) Error() string { return fmt.Sprintf("foreign: %s: %s", e.Path, e.Reason) }

// DamagedError reports corruption in a log file. One corrupt file makes Open fail for the whole data directory.
type DamagedError struct {
	File     string
	Position int64
	Offset   int64 // the offset that the corrupt record should have had
	Err      error
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("foreign: %s is corrupt at position %d (expected offset %d): %v; nothing was changed; "+
		"restore the file only from a backup that is at least as long; otherwise copy the directory, "+
		"cut off the partition at that position in the copy, and import it without the later records",
		e.File, e.Position, e.Offset, e.Err)
}

func (e *DamagedError) Unwrap() error { return e.Err }
