package grade

import (
	"fmt"
	"slices"
)

// ReassignmentPlan grades the repair in lesson 31. addReplicas gets the two or three replicas of
// each partition and the IDs of the running brokers, and may modify both. It must return three
// different brokers for each partition: its current replicas, with the same one first, and a
// running broker if it had only two.
func ReassignmentPlan(addReplicas func(current [][]int32, brokers []int32) [][]int32) (err error) {
	var last lastCall
	defer last.catch(&err)

	for _, partitions := range []int{3, 1, 5} {
		// The first cluster, with three partitions, is that of the incident.
		for _, b := range [][]int32{{1, 2, 3, 5}, {30, 0, 20}, {7, 9, 8, 4}} {
			current := func() [][]int32 { // a new copy, since the answer may modify it
				return [][]int32{
					{b[0], b[1]}, {b[1], b[2]}, {b[2], 4}, {b[2], b[0]}, {b[1], b[0], b[2]},
				}[:partitions]
			}

			last.trace("addReplicas(%v, %v)", current(), b)
			plan := addReplicas(current(), slices.Clone(b))
			if err := checkPlan(current(), b, plan); err != nil {
				return fmt.Errorf("%w\ncurrent %v, brokers %v, plan %v", err, current(), b, plan)
			}
		}
	}
	return nil
}

func checkPlan(current [][]int32, brokers []int32, plan [][]int32) error {
	if len(plan) != len(current) {
		return fmt.Errorf("the number of partitions is %d, want %d", len(plan), len(current))
	}

	for p, replicas := range plan {
		added := without(replicas, current[p])
		switch {
		case len(without(current[p], replicas)) > 0:
			return fmt.Errorf("partition %d drops a replica", p)
		case replicas[0] != current[p][0]:
			return fmt.Errorf("partition %d changes its preferred leader", p)
		case len(replicas) != 3:
			return fmt.Errorf("partition %d has %d replicas, want 3", p, len(replicas))
		case len(current[p])+len(added) != 3:
			return fmt.Errorf("partition %d lists a broker twice", p)
		case len(without(added, brokers)) > 0:
			return fmt.Errorf("partition %d adds %d, which is not a running broker", p, added[0])
		}
	}
	return nil
}

func without(ids, excluded []int32) []int32 {
	isExcluded := func(id int32) bool { return slices.Contains(excluded, id) }
	return slices.DeleteFunc(slices.Clone(ids), isExcluded)
}
