package grade

import (
	"fmt"
	"slices"

	"logbook/engine/commitlog/logtest"
)

// IndexLookup grades lesson 02's sparse index lookup with logtest.TestFind, also with offsets that need 64 bits.
func IndexLookup(find func(entries []logtest.Entry, offset int64) int64) (err error) {
	var last lastCall
	defer last.catch(&err)

	err = logtest.TestFind(func(entries []logtest.Entry, offset int64) int64 {
		last.trace("looking up offset %d in %+v", offset, entries)
		return find(entries, offset)
	})
	if err != nil {
		return err
	}
	entries := []logtest.Entry{{Base: 7, Position: 4096}, {Base: 1 << 32, Position: 1 << 33}, {Base: 1 << 60, Position: 1 << 61}}
	for _, e := range entries {
		for _, offset := range []int64{e.Base, e.Base + 1<<31} {
			last.trace("looking up offset %d in %+v", offset, entries)
			if got := find(slices.Clone(entries), offset); got != e.Position {
				return fmt.Errorf("looking up offset %d in the index %+v returned position %d, which does not give the shortest forward scan", offset, entries, got)
			}
		}
	}
	return nil
}
