package lesson

import (
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/tutorials/oncall"
)

// orderToPartition2 places the same order as the cell that applies the plan, and returns the reply.
func orderToPartition2(t *testing.T, in *oncall.Incident, pause time.Duration) error {
	opts := []kgo.Opt{
		kgo.SeedBrokers(in.Cluster.Addrs()[0]),
		kgo.MetadataMinAge(10 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return pause }),
	}
	orders := maps.All(map[string][]byte{"c-1": []byte("{}")})

	reply := errors.New("intake did not reply")
	err := intake(t.Context(), opts, orders, func(_ string, err error) { reply = err })
	require.NoError(t, err)
	return reply
}

func TestWithoutTheRepair(t *testing.T) {
	in := oncall.RollingRestart(provisionLastWeek, intake)
	defer in.Close()

	t.Run("a planner gets the running brokers", func(t *testing.T) {
		brokers, err := in.Admin.ListBrokers(t.Context())
		require.NoError(t, err)
		assert.Equal(t, []int32{1, 2, 3, 5}, brokers.NodeIDs())
	})

	t.Run("the order fails", func(t *testing.T) {
		assert.ErrorIs(t, orderToPartition2(t, in, 10*time.Millisecond), kerr.NotEnoughReplicas)
	})

	t.Run("the wait ends at its deadline", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 150*time.Millisecond)
		defer cancel()
		_, err := waitForISR(ctx, in.Admin, "orders", 2, 2)
		assert.ErrorIs(t, err, context.DeadlineExceeded)
	})

	t.Run("the topic's error is reported", func(t *testing.T) {
		_, err := waitForISR(t.Context(), in.Admin, "missing", 0, 2)
		assert.ErrorIs(t, err, kerr.UnknownTopicOrPartition)

		err = reassign(t.Context(), in.Admin, "missing", addReplicasAnswer)
		assert.ErrorIs(t, err, kerr.UnknownTopicOrPartition)
	})

	t.Run("a refused plan is reported", func(t *testing.T) {
		twice := func([][]int32, []int32) [][]int32 { return [][]int32{{1, 2, 2}} }
		err := reassign(t.Context(), in.Admin, "orders", twice)
		assert.ErrorIs(t, err, kerr.InvalidReplicaAssignment)
	})
}
