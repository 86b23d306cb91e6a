//go:build exhaustive

package lesson

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"logbook/tutorials/grade"
	"logbook/tutorials/oncall"
)

// insertCandidate returns a planner that inserts the nth free broker at an index of each list.
func insertCandidate(nth, index int) Planner {
	return func(current [][]int32, brokers []int32) [][]int32 {
		for p, replicas := range current {
			if len(replicas) < 3 {
				free := without(brokers, replicas)
				current[p] = slices.Insert(replicas, index, free[nth%len(free)])
			}
		}
		return current
	}
}

// These plans give each partition every list that the grader accepts for it.
func TestEveryPlanEndsTheOutageWhileBroker4IsDown(t *testing.T) {
	for nth := range 3 {
		for _, index := range []int{1, 2} {
			t.Run(fmt.Sprintf("candidate %d at index %d", nth, index), func(t *testing.T) {
				checkRepair(t, insertCandidate(nth, index))
			})
		}
	}
}

func checkRepair(t *testing.T, plan Planner) {
	require.NoError(t, grade.ReassignmentPlan(plan))
	in := oncall.RollingRestart(provisionLastWeek, intake)
	defer in.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	require.NoError(t, reassign(ctx, in.Admin, "orders", plan))
	isr, err := waitForISR(ctx, in.Admin, "orders", 2, 2)
	require.NoError(t, err)
	require.NotContains(t, isr, int32(4))
	require.NoError(t, orderToPartition2(t, in, time.Second))

	pending, err := in.Admin.ListPartitionReassignments(ctx, kadm.TopicsSet{"orders": {2: {}}})
	require.NoError(t, err)
	assert.Len(t, pending.Sorted(), 1, "the reassignment is pending while broker 4 is down")

	in.Cluster.Restart(4)
	for p := range int32(3) {
		_, err := waitForISR(ctx, in.Admin, "orders", p, 3)
		require.NoError(t, err)
	}
}
