// Package logtest (public API) provides conformance tests for custom implementations of a log or of its parts, in the
// style of testing/fstest.
package logtest

import (
	"fmt"
	"slices"
)

// Entry is a sparse index entry: the frame whose base offset is Base starts at Position.
type Entry struct {
	Base     int64
	Position int64 // bytes from the start of the log file
}

// TestFind checks a sparse index lookup. Given entries in ascending order and an offset, find must return the position
// of the last entry at or below the offset, or 0 if there is none.
func TestFind(find func(entries []Entry, offset int64) int64) error {
	var entries []Entry
	for n := range 40 {
		for offset := range int64(300) {
			got := find(slices.Clone(entries), offset)
			i := slices.IndexFunc(entries, func(e Entry) bool { return e.Position == got })
			problem := ""
			switch {
			case i < 0 && got != 0:
				problem = "is neither the start of the file nor the position of an entry"
			case i >= 0 && entries[i].Base > offset:
				problem = "is past the record, so a forward scan never finds it"
			case i+1 < len(entries) && entries[i+1].Base <= offset:
				problem = "makes the scan longer than necessary"
			}
			if problem != "" {
				return fmt.Errorf("wrong result: looking up offset %d in the index %+v returned position %d, which %s", offset, entries, got, problem)
			}
		}
		entries = append(entries, Entry{Base: int64(5 + 7*n + n%3), Position: int64(100 + 4096*n)})
	}
	return nil
}
