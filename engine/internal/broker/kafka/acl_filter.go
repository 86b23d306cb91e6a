package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/access"
)

// hideTopics removes the topics that the client may not describe from the descriptions of groups, transactions and the cluster.
func (c *conn) hideTopics(resp kmsg.Response) {
	if !c.f.svc.Access().EnforcesACLs() {
		return
	}
	v := c.f.svc.Access().VisibleTo(c.caller)
	switch r := resp.(type) {
	case *kmsg.DescribeLogDirsResponse:
		for i, dir := range r.Dirs {
			r.Dirs[i].Topics = access.KeepVisible(v, dir.Topics, func(t kmsg.DescribeLogDirsResponseDirTopic) string { return t.Topic })
		}
	case *kmsg.ListPartitionReassignmentsResponse:
		r.Topics = access.KeepVisible(v, r.Topics, func(t kmsg.ListPartitionReassignmentsResponseTopic) string { return t.Topic })
	case *kmsg.ListConfigResourcesResponse:
		r.ConfigResources = slices.DeleteFunc(r.ConfigResources, func(x kmsg.ListConfigResourcesResponseConfigResource) bool {
			return x.Type == int8(kmsg.ConfigResourceTypeTopic) && !v.Topic(x.Name)
		})
	case *kmsg.DescribeGroupsResponse:
		for _, g := range r.Groups {
			for i := range g.Members {
				if g.ProtocolType == "consumer" {
					hideClassicTopics(v, &g.Members[i])
				}
			}
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, g := range r.Groups {
			for i := range g.Members {
				m := &g.Members[i]
				m.SubscribedTopics = v.Topics(m.SubscribedTopics)
				for _, a := range []*kmsg.Assignment{&m.Assignment, &m.TargetAssignment} {
					a.TopicPartitions = access.KeepVisible(v, a.TopicPartitions, func(t kmsg.AssignmentTopicPartition) string { return t.Topic })
				}
			}
		}
	case *kmsg.DescribeTransactionsResponse:
		for i := range r.TransactionStates {
			x := &r.TransactionStates[i]
			x.Topics = access.KeepVisible(v, x.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) string { return t.Topic })
		}
	case *kmsg.ShareGroupDescribeResponse:
		for _, g := range r.Groups {
			for i := range g.Members {
				m := &g.Members[i]
				m.SubscribedTopicNames = v.Topics(m.SubscribedTopicNames)
				m.Assignment.TopicPartitions = access.KeepVisible(v, m.Assignment.TopicPartitions,
					func(t kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition) string { return t.Topic })
			}
		}
	}
}

// hideClassicTopics removes the topics that the client may not describe from a classic group member's encoded
// subscription and assignment. If it removes any, it also drops the assignor's user data, which may name them too.
func hideClassicTopics(v access.Visibility, m *kmsg.DescribeGroupsResponseGroupMember) {
	// Ignore decoding errors and filter whatever was decoded, so that malformed member metadata does not leak topic
	// names. The topic list comes first, so it is available even if a later field is invalid.
	var s kmsg.ConsumerMemberMetadata
	_ = s.ReadFrom(m.ProtocolMetadata)
	topics := v.Topics(s.Topics)
	owned := access.KeepVisible(v, s.OwnedPartitions, func(p kmsg.ConsumerMemberMetadataOwnedPartition) string { return p.Topic })
	if len(topics) < len(s.Topics) || len(owned) < len(s.OwnedPartitions) {
		s.Topics, s.OwnedPartitions, s.UserData = topics, owned, nil
		m.ProtocolMetadata = s.AppendTo(nil)
	}
	var a kmsg.ConsumerMemberAssignment
	_ = a.ReadFrom(m.MemberAssignment)
	if kept := access.KeepVisible(v, a.Topics, func(t kmsg.ConsumerMemberAssignmentTopic) string { return t.Topic }); len(kept) < len(a.Topics) {
		a.Topics, a.UserData = kept, nil
		m.MemberAssignment = a.AppendTo(nil)
	}
}
