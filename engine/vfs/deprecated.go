package vfs

// Together is a no-op wrapper around a file system.
//
// Deprecated: use Journal.Begin and Journal.End.
type Together struct{ FS }

// NewTogether wraps the given file system without changing its behavior.
//
// Deprecated: use OpenJournal.
func NewTogether(below FS, _ string) (*Together, error) { return &Together{below}, nil }

// Begin does nothing.
//
// Deprecated: use Journal.Begin.
func (*Together) Begin() {}

// End does nothing.
//
// Deprecated: use Journal.End.
func (*Together) End() {}

// Close does nothing.
//
// Deprecated: use Journal.
func (*Together) Close() error { return nil }
