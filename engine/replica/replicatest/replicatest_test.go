package replicatest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/replica"
	"logbook/engine/replica/replicatest"
	"logbook/engine/sim"
)

func TestTheEnginesDesignPasses(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	require.NoError(t, replicatest.TestDesign(sim.Design{}, 5))
}

// earlyAckReplica acknowledges writes without waiting for replication.
type earlyAckReplica struct{ *replica.Replica }

func (h earlyAckReplica) Appended(now time.Time, writes ...replica.Write) []replica.Effect {
	out := h.Replica.Appended(now, writes...)
	for _, w := range writes {
		out = append(out, replica.Done{ID: w.ID})
	}
	return out
}

func TestWrongDesignsAreCaught(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	err := replicatest.TestDesign(sim.Design{Machine: func(cfg replica.Config, log replica.Log, hw int64) replica.Machine {
		return earlyAckReplica{replica.New(cfg, log, hw)}
	}}, 100)
	assert.ErrorContains(t, err, "produce")

	// Electing any reachable ISR member is safe, even if its log is not the longest.
	lowest := func(a replica.Assignment, reports []controller.Report) replica.BrokerID {
		for _, r := range reports {
			if r.Err == nil && slices.Contains(a.ISR, r.Broker) {
				return r.Broker
			}
		}
		return replica.None
	}
	require.NoError(t, replicatest.TestDesign(sim.Design{Choose: lowest}, 3))
}
