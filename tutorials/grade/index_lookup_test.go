package grade

import (
	"sort"
	"testing"

	"logbook/engine/commitlog/logtest"
)

func TestIndexLookup(t *testing.T) {
	type answer = func([]logtest.Entry, int64) int64
	linear := func(entries []logtest.Entry, offset int64) (position int64) {
		for _, e := range entries {
			if e.Base <= offset {
				position = e.Position
			}
		}
		return position
	}
	firstAbove := func(entries []logtest.Entry, offset int64) int {
		return sort.Search(len(entries), func(i int) bool { return entries[i].Base > offset })
	}
	checkGrader(t, IndexLookup, map[string]answer{
		"linear search": linear,
		"binary search": func(e []logtest.Entry, offset int64) int64 {
			return append([]logtest.Entry{{}}, e...)[firstAbove(e, offset)].Position
		},
	}, map[string]wrong[answer]{
		"missing an exact match": {func(e []logtest.Entry, offset int64) int64 { return linear(e, offset-1) }, "longer than necessary"},
		"the following entry": {func(e []logtest.Entry, offset int64) int64 {
			return append(e, logtest.Entry{})[firstAbove(e, offset)].Position
		}, "past the"},
		"32-bit offsets":  {func(e []logtest.Entry, offset int64) int64 { return linear(e, int64(int32(offset))) }, "shortest forward scan"},
		"an index":        {func(e []logtest.Entry, offset int64) int64 { return int64(firstAbove(e, offset)) }, "is neither"},
		"no bounds check": {func(e []logtest.Entry, offset int64) int64 { return e[firstAbove(e, offset)-1].Position }, "offset 0 in [] panics"},
	})
}
