package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// maxDescribedPartitions is the maximum page size of a DescribeTopicPartitions response.
const maxDescribedPartitions = 2000

// handleDescribeTopicPartitions serves DescribeTopicPartitions (KIP-966), which is paginated with a cursor.
func (c *conn) handleDescribeTopicPartitions(q *kmsg.DescribeTopicPartitionsRequest) *kmsg.DescribeTopicPartitionsResponse {
	r := q.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
	image := c.f.svc.Image()
	var names []string
	for _, t := range q.Topics {
		names = append(names, t.Topic)
	}
	if len(names) == 0 {
		for _, name := range image.Topics() {
			if c.isAllowed(metadata.Describe, metadata.TopicResource, externalName(name)) {
				names = append(names, externalName(name))
			}
		}
	}
	slices.Sort(names)
	if at := q.Cursor; at != nil && (at.Partition < 0 || len(q.Topics) > 0 && !slices.Contains(names, at.Topic)) {
		for _, name := range slices.Compact(names) {
			rt := kmsg.NewDescribeTopicPartitionsResponseTopic()
			rt.Topic, rt.ErrorCode = &name, kerr.InvalidRequest.Code
			r.Topics = append(r.Topics, rt)
		}
		return r
	}
	left := min(max(int(q.ResponsePartitionLimit), 1), maxDescribedPartitions)
	for _, name := range slices.Compact(names) {
		from := 0
		if q.Cursor != nil {
			if name < q.Cursor.Topic {
				continue
			}
			if name == q.Cursor.Topic {
				from = int(q.Cursor.Partition)
			}
		}
		rt := kmsg.NewDescribeTopicPartitionsResponseTopic()
		rt.Topic = new(name)
		t := c.lookupTopic(name)
		if rt.ErrorCode = c.authorizeTopic(metadata.Describe, name); rt.ErrorCode == 0 && t == nil {
			rt.ErrorCode = kerr.UnknownTopicOrPartition.Code
			if topic.CheckName("topic", name) != nil {
				rt.ErrorCode = kerr.InvalidTopicException.Code
			}
		}
		if rt.ErrorCode != 0 {
			r.Topics = append(r.Topics, rt)
			continue
		}
		rt.TopicID, rt.IsInternal, rt.AuthorizedOperations = t.ID, service.IsInternal(name), c.authorizedOperations(metadata.TopicResource, name)
		for i := from; i < len(t.Partitions); i++ {
			if left == 0 {
				next := kmsg.NewDescribeTopicPartitionsResponseNextCursor()
				next.Topic, next.Partition = name, int32(i)
				r.NextCursor = &next
				break
			}
			left--
			a := t.Partitions[i]
			rp := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
			// The lists of eligible leader replicas must be non-nil. The protocol allows null lists, but the Java client fails
			// on them.
			rp.EligibleLeaderReplicas, rp.LastKnownELR = append([]int32{}, toNodeIDs(a.Eligible)...), append([]int32{}, toNodeIDs(a.Restarted)...)
			rp.Partition, rp.LeaderID, rp.LeaderEpoch, rp.Replicas, rp.ISR = int32(i), int32(a.Leader), a.LeaderEpoch, toNodeIDs(a.Replicas), toNodeIDs(a.ISR)
			if a.Leader == replica.None {
				rp.LeaderID, rp.ErrorCode = -1, kerr.LeaderNotAvailable.Code
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
		if r.NextCursor != nil {
			break
		}
	}
	return r
}
