package controller_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// Replicas span as many racks as possible, and leadership is balanced.
func TestPlaceInRacks(t *testing.T) {
	for name, c := range map[string]struct {
		racks       []string // rack of each broker, starting at broker 1
		replication int
		apart       int // expected distinct racks per partition
	}{
		"no racks":            {[]string{"", "", ""}, 2, 1},
		"one each":            {[]string{"a", "b", "c"}, 3, 3},
		"two in each":         {[]string{"a", "a", "b", "b", "c", "c"}, 3, 3},
		"fewer than replicas": {[]string{"a", "a", "b", "b"}, 3, 2},
		"of different sizes":  {[]string{"a", "a", "a", "b", "c"}, 3, 3},
		"two unequal racks":   {[]string{"a", "a", "a", "b"}, 2, 2},
	} {
		rack := func(id replica.BrokerID) string { return c.racks[id-1] }
		var ids []replica.BrokerID
		for i := range c.racks {
			ids = append(ids, replica.BrokerID(i+1))
		}
		placed, err := controller.PlaceInRacks(ids, 12*len(ids), c.replication, rack)
		require.NoError(t, err, name)
		leads := map[replica.BrokerID]int{}
		for _, a := range placed {
			require.NoError(t, a.Validate(), name)
			require.Len(t, a.Replicas, c.replication, name)
			in := map[string]bool{}
			for _, id := range a.Replicas {
				in[rack(id)] = true
			}
			assert.Len(t, in, c.apart, "%s: %v", name, a.Replicas)
			leads[a.Leader]++
		}
		for _, id := range ids {
			assert.Equal(t, 12, leads[id], "%s: broker %d", name, id)
		}
	}
}

// Automatic placement gives every partition a leader as long as one broker is unfenced.
func TestPlacementWithFencedBrokers(t *testing.T) {
	type ids = []replica.BrokerID
	for name, c := range map[string]struct {
		fenced         ids
		replication    int
		explicit, want controller.Replicas // want is nil if placement must fail
	}{
		"none fenced":         {nil, 1, nil, controller.Replicas{{1}, {2}, {3}, {4}}},
		"the only replica":    {ids{1, 3}, 1, nil, controller.Replicas{{2}, {2}, {4}, {4}}},
		"one of two replicas": {ids{2}, 2, nil, controller.Replicas{{1, 2}, {2, 3}, {3, 4}, {4, 1}}},
		"both replicas":       {ids{1, 2}, 2, nil, controller.Replicas{{3, 4}, {2, 3}, {3, 4}, {4, 1}}},
		"all brokers but one": {ids{1, 2, 3}, 2, nil, controller.Replicas{{4, 1}, {4, 1}, {3, 4}, {4, 1}}},
		"all brokers":         {ids{1, 2, 3, 4}, 1, nil, nil},
		"explicit assignment": {ids{2}, 1, controller.Replicas{{1}, {2}, {3}, {4}}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			image := fourBrokers(t, 1, 2, 3)
			for _, id := range image.Brokers() {
				next, err := image.Apply(metadata.Record{Broker: &metadata.BrokerRecord{ID: id, BrokerEpoch: 1, Fenced: slices.Contains(c.fenced, id)}})
				require.NoError(t, err)
				image = next
			}
			placed, err := controller.PlaceAlive(image, image.Brokers(), "orders", 0, 4, c.replication, c.explicit)
			if c.want == nil {
				require.ErrorAs(t, err, new(*controller.NoEligibleReplicaError))
				return
			}
			require.NoError(t, err)
			var got controller.Replicas
			for _, a := range placed {
				got = append(got, a.Replicas)
				assert.Contains(t, a.ISR, a.Leader)
				assert.NotContains(t, c.fenced, a.Leader)
			}
			assert.Equal(t, c.want, got)
		})
	}
}
