package grade

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

type plannerFunc = func(current [][]int32, brokers []int32) [][]int32

// extendInPlace returns a planner that overwrites each list of two replicas in its input.
func extendInPlace(extend func(replicas, brokers []int32) []int32) plannerFunc {
	return func(current [][]int32, brokers []int32) [][]int32 {
		for p, replicas := range current {
			if len(replicas) == 2 {
				current[p] = extend(replicas, brokers)
			}
		}
		return current
	}
}

func appendFirstFree(replicas, brokers []int32) []int32 {
	return append(replicas, without(brokers, replicas)[0])
}

func spreadReplicas(current [][]int32, brokers []int32) (plan [][]int32) {
	for p, replicas := range current {
		if len(replicas) < 3 {
			candidates := without(brokers, replicas)
			replicas = append(slices.Clone(replicas), candidates[p%len(candidates)])
		}
		plan = append(plan, replicas)
	}
	return plan
}

func TestReassignmentPlanAcceptsCorrectPlans(t *testing.T) {
	for name, planner := range map[string]plannerFunc{
		"in turn":               spreadReplicas,
		"the first free broker": extendInPlace(appendFirstFree),
		"the highest ID, in the middle": extendInPlace(func(r, b []int32) []int32 {
			return []int32{r[0], slices.Max(without(b, r)), r[1]}
		}),
		"clears its input afterwards": func(current [][]int32, brokers []int32) [][]int32 {
			plan := spreadReplicas(current, brokers)
			clear(current)
			clear(brokers)
			return plan
		},
	} {
		assert.NoError(t, ReassignmentPlan(planner), name)
	}
}

func TestReassignmentPlanNamesTheMistakeInAList(t *testing.T) {
	shared := make([]int32, 0, 3)
	for name, c := range map[string]struct {
		want   string
		extend func(r, b []int32) []int32
	}{
		"empty":     {"drops a replica", func(_, _ []int32) []int32 { return nil }},
		"unchanged": {"has 2 replicas", func(r, _ []int32) []int32 { return r }},
		"duplicate": {"twice", func(r, b []int32) []int32 { return append(r, b[0]) }},
		"always 5":  {"adds 5, which", func(r, _ []int32) []int32 { return append(r, 5) }},
		"every free broker": {"has 4 replicas", func(r, b []int32) []int32 {
			return append(r, without(b, r)...)
		}},
		"IDs from 1": {"not a running broker", func(r, b []int32) []int32 {
			return appendFirstFree(r, []int32{1, 2, 3, 4, 5}[:len(b)])
		}},
		"replaces a stopped broker": {"drops a replica", func(r, b []int32) []int32 {
			running := without(r, without(r, b))
			return append(running, without(b, r)...)[:3]
		}},
		"sorts its input": {"preferred leader", func(r, b []int32) []int32 {
			slices.Sort(r)
			return appendFirstFree(r, b)
		}},
		"overwrites the brokers": {"adds 99, which", func(r, b []int32) []int32 {
			b[0] = 99
			return append(r, 99)
		}},
		"shares one array": {"drops a replica", func(r, b []int32) []int32 {
			return append(shared, appendFirstFree(r, b)...)
		}},
	} {
		assert.ErrorContains(t, ReassignmentPlan(extendInPlace(c.extend)), c.want, name)
	}
}

func TestReassignmentPlanNamesTheMistakeInAPlan(t *testing.T) {
	for want, planner := range map[string]plannerFunc{
		"partitions is 2, want 3": func(current [][]int32, brokers []int32) [][]int32 {
			return spreadReplicas(current[1:], brokers)
		},
		"partitions is 4, want 3": func(current [][]int32, brokers []int32) [][]int32 {
			return append(spreadReplicas(current, brokers), brokers[:3])
		},
		"drops a replica\ncurrent [[30 0]": func([][]int32, []int32) [][]int32 {
			return [][]int32{{1, 2, 5}, {2, 3, 5}, {3, 4, 1}}
		},
		"addReplicas([[30 0] [0 20] [20 4]], [30 0 20]) panics": extendInPlace(
			func(r, b []int32) []int32 { return append(r, without(b, r)[1]) },
		),
		"partition 4 has 4 replicas": func(current [][]int32, brokers []int32) [][]int32 {
			for p, replicas := range current {
				current[p] = appendFirstFree(replicas, brokers)
			}
			return current
		},
	} {
		assert.ErrorContains(t, ReassignmentPlan(planner), want)
	}
}
