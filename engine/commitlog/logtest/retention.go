package logtest

import (
	"fmt"
	"slices"
)

// TestRetention checks an implementation of size-based retention. countExpired receives the sizes of a log's segments,
// oldest first, and returns how many of the oldest to delete. It must delete as many as possible while keeping the
// active (last) segment and at least retentionBytes of data.
func TestRetention(countExpired func(sizes []int64, retentionBytes int64) int) error {
	for _, sizes := range [][]int64{{10}, {10, 10}, {100, 1, 100, 1}, {1, 100, 1, 100}, {5, 5, 5, 5, 5}, {0, 0, 7}, {7, 3, 0}} {
		for retentionBytes := range sumSizes(sizes) + 2 {
			n := countExpired(slices.Clone(sizes), retentionBytes)
			var problem string
			switch {
			case n < 0 || n > len(sizes):
				problem = "is impossible"
			case n == len(sizes):
				problem = "deletes the active segment"
			case n > 0 && sumSizes(sizes[n:]) < retentionBytes:
				problem = fmt.Sprintf("leaves only %d bytes", sumSizes(sizes[n:]))
			case n+1 < len(sizes) && sumSizes(sizes[n+1:]) >= retentionBytes:
				problem = "retains a segment that is not needed"
			default:
				continue
			}
			return fmt.Errorf("wrong number of segments to delete for segment sizes %v and retention.bytes=%d: got %d, which %s",
				sizes, retentionBytes, n, problem)
		}
	}
	return nil
}

func sumSizes(sizes []int64) (total int64) {
	for _, size := range sizes {
		total += size
	}
	return total
}
