package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

var reassigned = controller.Partition{Topic: "flights", ID: 0}

// fourBrokers returns an image with four brokers and one partition on brokers 1 to 3.
func fourBrokers(t *testing.T, isr ...replica.BrokerID) *metadata.Image {
	var records []metadata.Record
	for id := replica.BrokerID(1); id <= 4; id++ {
		records = append(records, metadata.Record{Broker: &metadata.BrokerRecord{ID: id}})
	}
	id := topic.ID{1}
	records = append(records, metadata.Record{Topic: &metadata.TopicRecord{Name: "flights", ID: id, Partitions: 1, Replication: 3, Partitioner: "murmur2"}},
		controller.Assigned(id, reassigned, replica.Assignment{Version: 1, Leader: 1, LeaderEpoch: 1, Replicas: []replica.BrokerID{1, 2, 3}, ISR: isr}))
	image, err := new(metadata.Image).Apply(records...)
	require.NoError(t, err)
	return image
}

// applyRecords applies records and returns the new image and the partition's assignment.
func applyRecords(t *testing.T, image *metadata.Image, records []metadata.Record, err error) (*metadata.Image, replica.Assignment) {
	require.NoError(t, err)
	next, err := image.Apply(records...)
	require.NoError(t, err)
	a, _ := next.Assignment(reassigned)
	return next, a
}

func withISR(image *metadata.Image, t *testing.T, isr ...replica.BrokerID) *metadata.Image {
	a, _ := image.Assignment(reassigned)
	next := a.Clone()
	next.Version++
	next.ISR = isr
	records, err := controller.ChangeISR(image, a.Leader, reassigned, next, func(replica.BrokerID) bool { return false }, 1)
	image, _ = applyRecords(t, image, records, err)
	return image
}

// A partition keeps its old and new replicas until all new ones are in sync.
func TestReassignment(t *testing.T) {
	image := fourBrokers(t, 1, 2, 3)
	records, err := controller.ReassignPartition(image, reassigned, []replica.BrokerID{4, 3, 2})
	image, a := applyRecords(t, image, records, err)
	assert.Equal(t, []replica.BrokerID{4, 3, 2, 1}, a.Replicas)
	assert.Equal(t, []any{replica.BrokerID(1), int32(2)}, []any{a.Leader, a.LeaderEpoch}, "same leader, new epoch")

	records, err = controller.FinishReassignments(image)
	require.NoError(t, err)
	require.Empty(t, records, "broker 4 has not caught up")

	image = withISR(image, t, 1, 2, 3, 4)
	records, err = controller.FinishReassignments(image)
	_, a = applyRecords(t, image, records, err)
	assert.Equal(t, replica.Assignment{
		Version: 4, Leader: 4, LeaderEpoch: 3, Replicas: []replica.BrokerID{4, 3, 2}, ISR: []replica.BrokerID{2, 3, 4},
	}, a, "the preferred leader replaces the removed one")
}

func TestCancelReassignment(t *testing.T) {
	image := fourBrokers(t, 1, 2)
	_, err := controller.ReassignPartition(image, reassigned, nil)
	require.ErrorIs(t, err, controller.ErrNotMoving)
	records, err := controller.ReassignPartition(image, reassigned, []replica.BrokerID{4, 3, 2})
	image, _ = applyRecords(t, image, records, err)
	image = withISR(image, t, 1, 2, 4)
	records, err = controller.ReassignPartition(image, reassigned, nil)
	_, a := applyRecords(t, image, records, err)
	assert.Equal(t, replica.Assignment{Version: 4, Leader: 1, LeaderEpoch: 3, Replicas: []replica.BrokerID{1, 2, 3}, ISR: []replica.BrokerID{1, 2}}, a)

	// Leave only the new replica, on broker 4, in the ISR. Canceling the reassignment must then fail.
	image = withISR(image, t, 1, 4)
	fenced, err := controller.Fencing{DefaultMinISR: 1}.FenceBroker(image, 1)
	image, a = applyRecords(t, image, fenced, err)
	require.Equal(t, replica.BrokerID(4), a.Leader)
	_, err = controller.ReassignPartition(image, reassigned, nil)
	bad := &controller.ReassignmentError{}
	require.ErrorAs(t, err, &bad)
}

// A second reassignment replaces the target of the one in progress, and still remembers the original replicas.
func TestRetargetReassignment(t *testing.T) {
	image := fourBrokers(t, 1, 2, 3)
	records, err := controller.ReassignPartition(image, reassigned, []replica.BrokerID{4, 3, 2})
	image, _ = applyRecords(t, image, records, err)
	records, err = controller.ReassignPartition(image, reassigned, []replica.BrokerID{2, 1, 3})
	image, a := applyRecords(t, image, records, err)
	assert.Equal(t, []replica.BrokerID{1, 2, 3}, a.Origin)
	assert.Equal(t, []replica.BrokerID{2, 1, 3}, a.Replicas, "broker 4 is not needed any more")
	records, err = controller.FinishReassignments(image)
	_, a = applyRecords(t, image, records, err)
	assert.Nil(t, a.Target)
	assert.Equal(t, []replica.BrokerID{2, 1, 3}, a.Replicas)
}

// A reassignment can change the replication factor. The cap on min.insync.replicas (the replica count) must not rise
// until the reassignment finishes.
func TestChangeReplicationFactor(t *testing.T) {
	image := fourBrokers(t, 1, 2, 3)
	for _, to := range [][]replica.BrokerID{{2}, {2, 1, 3, 4}, {3, 4}} {
		had, _ := image.Assignment(reassigned)
		records, err := controller.ReassignPartition(image, reassigned, to)
		next, a := applyRecords(t, image, records, err)
		assert.Equal(t, min(len(had.Replicas), len(to)), a.Countable())
		next = withISR(next, t, a.Replicas...)
		records, err = controller.FinishReassignments(next)
		image, a = applyRecords(t, next, records, err)
		assert.Equal(t, to, a.Replicas)
		assert.ElementsMatch(t, to, a.ISR)
		assert.Contains(t, to, a.Leader)
		assert.Equal(t, len(to), image.Topic("flights").Replication)
	}
}

// An explicit replica assignment is either used as given or rejected.
func TestExplicitPlacement(t *testing.T) {
	image := fourBrokers(t, 1, 2, 3)
	for id := replica.BrokerID(1); id <= 4; id++ {
		next, err := image.Apply(metadata.Record{Broker: &metadata.BrokerRecord{ID: id, BrokerEpoch: 1, Fenced: id == 2}})
		require.NoError(t, err)
		image = next
	}
	place := func(wanted ...[]replica.BrokerID) ([]replica.Assignment, error) {
		return controller.PlaceAlive(image, image.Brokers(), "flights", 1, 3, 3, wanted)
	}
	placed, err := place([]replica.BrokerID{4}, []replica.BrokerID{2, 1})
	require.NoError(t, err)
	assert.Equal(t, []replica.Assignment{
		{Version: 1, Leader: 4, Replicas: []replica.BrokerID{4}, ISR: []replica.BrokerID{4}},
		{Version: 1, Leader: 1, Replicas: []replica.BrokerID{2, 1}, ISR: []replica.BrokerID{1}}, // broker 2 is fenced
	}, placed)
	for name, wanted := range map[string][][]replica.BrokerID{"too few": {{1}}, "none": {{1}, {}}, "twice": {{1}, {3, 3}}, "unknown": {{1}, {7}}} {
		_, err := place(wanted...)
		bad := &controller.BrokerError{}
		require.ErrorAs(t, err, &bad, name)
	}
}

func TestInvalidReassignments(t *testing.T) {
	image := fourBrokers(t, 1, 2, 3)
	for name, to := range map[string][]replica.BrokerID{
		"twice the same": {1, 2, 2}, "unknown": {1, 2, 9},
	} {
		_, err := controller.ReassignPartition(image, reassigned, to)
		bad := &controller.ReassignmentError{}
		require.ErrorAs(t, err, &bad, name)
	}
	_, err := controller.ReassignPartition(image, controller.Partition{Topic: "x"}, []replica.BrokerID{1, 2, 3})
	unknown := &controller.UnknownPartitionError{}
	require.ErrorAs(t, err, &unknown)
}
