package grade

import (
	"slices"
	"testing"
)

func TestRetention(t *testing.T) {
	type answer = func([]int64, int64) int
	fromFront := func(protected int, deletable func(total, size, keep int64) bool) answer {
		return func(sizes []int64, keep int64) (n int) {
			var total int64
			for _, size := range sizes {
				total += size
			}
			for ; n < len(sizes)-protected && deletable(total, sizes[n], keep); n++ {
				total -= sizes[n]
			}
			return n
		}
	}
	enoughLeft := func(total, size, keep int64) bool { return total-size >= keep }
	checkGrader(t, Retention, map[string]answer{
		"deleting from the front": fromFront(1, enoughLeft),
		"keeping from the back": func(sizes []int64, keep int64) int {
			for i, size := range slices.Backward(sizes) {
				if keep -= size; keep <= 0 {
					return i
				}
			}
			return 0
		},
	}, map[string]wrong[answer]{
		"deleting the active segment": {fromFront(0, enoughLeft), "active segment"},
		"treating keep as a maximum":  {fromFront(1, func(total, _, keep int64) bool { return total > keep }), "leaves only"},
		"a 32-bit total":              {fromFront(1, func(total, size, keep int64) bool { return int64(int32(total-size)) >= keep }), "in GiB"},
		"a strict comparison":         {fromFront(1, func(total, size, keep int64) bool { return total-size > keep }), "not needed"},
	})
}
