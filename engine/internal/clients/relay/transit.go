package relay

import (
	"math"
	"slices"
	"sort"

	"logbook/engine/stream"
)

// transit holds the records that were fetched and have not arrived, in the order of the output.
type transit struct{ batches []batch }

type batch struct {
	partition stream.Partition
	marks     []mark // never empty
}

// mark is a record's place in its partition and in the output.
type mark struct {
	offset int64
	end    int64 // the size of the output up to and including the record, or unprinted
}

// unprinted is the end of a record that never arrives.
const unprinted = math.MaxInt64

func (t *transit) isEmpty() bool { return len(t.batches) == 0 }

func (t *transit) add(p stream.Partition, marks []mark) {
	t.batches = append(t.batches, batch{p, marks})
}

// removeUpTo removes the records within the first size bytes, and reports whether there were any.
func (t *transit) removeUpTo(size int64) (removed bool) {
	whole := 0
	for ; whole < len(t.batches); whole++ {
		b := &t.batches[whole]
		n := sort.Search(len(b.marks), func(i int) bool { return b.marks[i].end > size })
		b.marks = b.marks[n:]
		removed = removed || n > 0
		if len(b.marks) > 0 {
			break
		}
	}

	t.batches = slices.Delete(t.batches, 0, whole)
	return removed
}

// firstOffsets returns the lowest offset of each partition. That need not be in its first batch,
// because a rebalance or a reset can move a member back.
func (t *transit) firstOffsets() map[stream.Partition]int64 {
	first := map[stream.Partition]int64{}
	for _, b := range t.batches {
		if offset, ok := first[b.partition]; !ok || b.marks[0].offset < offset {
			first[b.partition] = b.marks[0].offset
		}
	}
	return first
}
