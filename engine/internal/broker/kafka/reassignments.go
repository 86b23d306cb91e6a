package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// handleAlterReassignments serves AlterPartitionReassignments (KIP-455). From v1 a request can forbid changes of the
// replication factor (KIP-860).
func (c *conn) handleAlterReassignments(q *kmsg.AlterPartitionAssignmentsRequest) *kmsg.AlterPartitionAssignmentsResponse {
	r := q.ResponseKind().(*kmsg.AlterPartitionAssignmentsResponse)
	if r.ErrorCode = c.authorizeCluster(metadata.Alter); r.ErrorCode != 0 {
		return r
	}
	for _, t := range q.Topics {
		rt := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		rt.Topic = t.Topic
		for _, p := range t.Partitions {
			rp := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			rp.Partition = p.Partition
			of := service.Partition{Topic: storedName(t.Topic), ID: int(p.Partition)}
			var done bool
			if rp.ErrorCode, rp.ErrorMessage, done = c.precheckReassignment(of, p.Replicas, q.Version < 1 || q.AllowReplicationFactorChange); !done {
				err := c.runAdmin("reassign", details{"partition": of, "replicas": p.Replicas}, func(done func(error)) {
					c.f.svc.Reassign(of, brokerIDs(p.Replicas), done)
				})
				rp.ErrorCode, rp.ErrorMessage = adminErrorCode(err), errorMessage(err)
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}

// precheckReassignment validates a reassignment before it is sent to the controller. If the reassignment is invalid or
// changes nothing, handled is true, and the caller responds with code and reason without contacting the controller.
func (c *conn) precheckReassignment(p service.Partition, to []int32, resize bool) (code int16, reason *string, handled bool) {
	refuse := func(e *kerr.Error, format string, args ...any) (int16, *string, bool) {
		return e.Code, new(fmt.Sprintf(format, args...)), true
	}
	a, ok := c.f.svc.Image().Assignment(p)
	switch {
	case !ok:
		return refuse(kerr.UnknownTopicOrPartition, "partition %s does not exist", p)
	case to == nil && a.Target == nil:
		return refuse(kerr.NoReassignmentInProgress, "no reassignment of %s is in progress", p)
	case to == nil:
		return 0, nil, false
	case len(to) == 0:
		return refuse(kerr.InvalidReplicaAssignment, "the replica list for %s is empty; use a null list to cancel a reassignment", p)
	case len(slices.Compact(slices.Sorted(slices.Values(to)))) < len(to):
		return refuse(kerr.InvalidReplicaAssignment, "the replica list for %s contains a broker twice", p)
	case !resize && len(to) != len(targetReplicas(a)):
		return refuse(kerr.InvalidReplicationFactor, "the reassignment has %d replicas instead of %d, but the request forbids changing the replication factor",
			len(to), len(targetReplicas(a)))
	case a.Target == nil && slices.Equal(to, toNodeIDs(a.Replicas)):
		return 0, nil, true
	}
	for _, id := range to {
		if !slices.ContainsFunc(c.f.svc.Brokers(), func(b service.BrokerStatus) bool { return int32(b.ID) == id }) {
			return refuse(kerr.InvalidReplicaAssignment, "broker %d does not exist", id)
		}
	}
	return 0, nil, false
}

// targetReplicas returns the replicas that a partition will have after any reassignment in progress.
func targetReplicas(a replica.Assignment) []replica.BrokerID {
	if a.Target != nil {
		return a.Target
	}
	return a.Replicas
}

// handleListReassignments serves ListPartitionReassignments (KIP-455). A null topic list selects all partitions.
func (c *conn) handleListReassignments(q *kmsg.ListPartitionReassignmentsRequest) *kmsg.ListPartitionReassignmentsResponse {
	r := q.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
	if r.ErrorCode = c.authorizeCluster(metadata.Describe); r.ErrorCode != 0 {
		return r
	}
	wanted := func(topic string, partition int) bool {
		return q.Topics == nil || slices.ContainsFunc(q.Topics, func(t kmsg.ListPartitionReassignmentsRequestTopic) bool {
			return t.Topic == topic && slices.Contains(t.Partitions, int32(partition))
		})
	}
	image := c.f.svc.Image()
	for _, name := range image.Topics() {
		rt := kmsg.NewListPartitionReassignmentsResponseTopic()
		rt.Topic = externalName(name)
		for i, a := range image.Topic(name).Partitions {
			if a.Target == nil || !wanted(rt.Topic, i) {
				continue
			}
			rp := kmsg.NewListPartitionReassignmentsResponseTopicPartition()
			rp.Partition, rp.Replicas = int32(i), toNodeIDs(a.Replicas)
			rp.AddingReplicas, rp.RemovingReplicas = toNodeIDs(subtractBrokers(a.Target, a.Origin)), toNodeIDs(subtractBrokers(a.Origin, a.Target))
			rt.Partitions = append(rt.Partitions, rp)
		}
		if len(rt.Partitions) > 0 {
			r.Topics = append(r.Topics, rt)
		}
	}
	return r
}

// subtractBrokers returns the brokers that are in the first list but not in the second.
func subtractBrokers(brokers, excluded []replica.BrokerID) []replica.BrokerID {
	return slices.DeleteFunc(slices.Clone(brokers), func(id replica.BrokerID) bool { return slices.Contains(excluded, id) })
}
