package grade

import (
	"fmt"
	"slices"
)

// Truncation grades lesson 11 on every pair of logs of up to five records and four epochs that failovers can produce.
// truncateTo must keep the records that follower and leader share, and remove those that the leader's response rules out.
func Truncation(truncateTo func(epochs []int, epoch, end int) int) error {
	var logs [][]int
	for _, size := range []int{2, 3, 1, 0, 4, 5} { // the most instructive counterexamples first
		for _, log := range tuplesOf([]int{0, 1, 2, 3}, size) {
			if slices.IsSorted(log) {
				logs = append(logs, log)
			}
		}
	}
	for _, follower := range logs {
		for _, leader := range logs {
			if shared, possible := sharedHistory(follower, leader); possible && len(follower) > 0 {
				if err := checkTruncation(truncateTo, follower, leader, shared); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// sharedHistory returns the length of the common prefix of two logs, and whether they can belong to one partition:
// an epoch has a single leader, so it cannot continue in both logs after they have diverged.
func sharedHistory(a, b []int) (shared int, possible bool) {
	for shared < min(len(a), len(b)) && a[shared] == b[shared] {
		shared++
	}
	return shared, !slices.ContainsFunc(a[shared:], func(epoch int) bool { return slices.Contains(b[shared:], epoch) })
}

func checkTruncation(truncateTo func([]int, int, int) int, follower, leader []int, shared int) (err error) {
	var last lastCall
	defer last.catch(&err)

	epoch := -1
	end, _ := slices.BinarySearch(leader, slices.Max(follower)+1)
	if end > 0 {
		epoch = leader[end-1]
	}
	last.trace("truncateTo(%v, %d, %d)", follower, epoch, end)
	to := truncateTo(slices.Clone(follower), epoch, end)
	var problem string
	switch {
	case to < 0 || to > len(follower):
		problem = "is outside the follower's log"
	case to < shared:
		problem = fmt.Sprintf("deletes offset %d. The leader has the same record, so it may be committed", to)
	case to > end || to > 0 && follower[to-1] > epoch:
		problem = fmt.Sprintf("keeps offset %d. The response is enough to tell that the leader does not have that record", to-1)
	default:
		return nil
	}
	return fmt.Errorf("you returned %d, which %s:\n  follower's epochs: %v\n  leader's epochs:   %v\n  response: epoch %d, end %d",
		to, problem, follower, leader, epoch, end)
}
