package vfs

import "bytes"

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

// Loan reads parts of a file from the page cache.
//
// Deprecated: use View, which does not copy.
type Loan struct{}

// Lend returns a copy of the bytes [from, to) of f. It returns nil if f does not support mmap or
// the range is not in the page cache; fall back to ReadAt in that case.
func (*Loan) Lend(f File, from, to int64) []byte {
	if size, err := f.Size(); err != nil || to > size {
		return nil
	}

	var data []byte
	View(f, from, to, func(mapped []byte) { data = bytes.Clone(mapped) })
	return data
}

// Return does nothing.
func (*Loan) Return() {}

// Detach does nothing.
//
// Deprecated: the bytes that Loan.Lend returns are always a copy.
func Detach(f File, from, to int64) error { return nil }
