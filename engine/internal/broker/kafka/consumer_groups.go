package kafka

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// handleConsumerGroupHeartbeat serves ConsumerGroupHeartbeat (KIP-848), with which members join, receive assignments
// and leave. v1 adds regex subscriptions and client-generated member IDs (KIP-1082).
func (c *conn) handleConsumerGroupHeartbeat(q *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	r := q.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	r.ErrorCode = c.authorizeGroup(metadata.Read, q.Group)
	for _, name := range q.SubscribedTopicNames {
		r.ErrorCode = cmp.Or(r.ErrorCode, c.authorizeTopic(metadata.Describe, name))
	}
	if r.ErrorCode != 0 {
		return r
	}
	if wrong := validateHeartbeat(q); wrong != "" {
		r.ErrorCode, r.ErrorMessage = kerr.InvalidRequest.Code, &wrong
		return r
	}
	image := c.f.svc.Image()
	beat := group.ConsumerHeartbeat{
		Member: q.MemberID, Instance: orEmpty(q.InstanceID), Rack: orEmpty(q.RackID), ClientID: c.clientID, Host: "/" + c.caller.Host, Epoch: q.MemberEpoch,
		Patience: time.Duration(max(0, q.RebalanceTimeoutMillis)) * time.Millisecond,
		Topics:   q.SubscribedTopicNames, Assignor: q.ServerAssignor,
	}
	if c.f.svc.Access().EnforcesACLs() {
		who := c.caller
		beat.Access.Principal = fmt.Sprintf("%q %q %q %t", who.User, who.KafkaSubject, who.Host, who.Root)
		beat.Access.Visible = c.f.svc.Access().VisibleTo(who).Topic
	}
	if q.Version >= 1 {
		beat.Pattern = q.SubscribedTopicRegex
	}
	if q.Topics != nil {
		beat.Owned = []group.Partition{}
	}
	for _, t := range q.Topics {
		known := image.TopicByID(t.TopicID)
		if known == nil {
			continue // ignore partitions that the member reports for a deleted topic
		}
		for _, p := range t.Partitions {
			beat.Owned = append(beat.Owned, group.Partition{Topic: externalName(known.Name), ID: int(p)})
		}
	}
	o, err := awaitErr(func(done func(group.ConsumerReply, error)) {
		c.f.svc.Coordinator().HeartbeatConsumer(q.Group, beat, done)
	})
	if err != nil {
		r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		return r
	}
	r.MemberID, r.MemberEpoch, r.HeartbeatIntervalMillis = &o.Member, o.Epoch, int32(o.Interval.Milliseconds())
	if o.Assigned != nil {
		r.Assignment = new(kmsg.ConsumerGroupHeartbeatResponseAssignment)
		r.Assignment.Topics = []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{}
		for name, parts := range groupByTopic(o.Assigned) {
			if t := findTopic(image, name); t != nil {
				x := kmsg.NewConsumerGroupHeartbeatResponseAssignmentTopic()
				x.TopicID, x.Partitions = t.ID, parts
				r.Assignment.Topics = append(r.Assignment.Topics, x)
			}
		}
	}
	return r
}

// validateHeartbeat returns the reason why a heartbeat is invalid, or "" if it is valid.
func validateHeartbeat(q *kmsg.ConsumerGroupHeartbeatRequest) string {
	switch {
	case q.Group == "":
		return "the group ID must not be empty"
	case q.InstanceID != nil && *q.InstanceID == "":
		return "the instance ID must be null or non-empty"
	case q.RackID != nil && *q.RackID == "":
		return "the rack ID must be null or non-empty"
	case q.MemberEpoch == group.Away && q.InstanceID == nil:
		return "only a static member can leave with epoch -2; use epoch -1"
	case q.MemberEpoch == 0 && q.Topics == nil:
		return "a joining member must send an empty list of owned partitions"
	case q.Version >= 1 && q.MemberID == "":
		return "the member ID must not be empty; from version 1 the client generates it"
	}
	return ""
}

// groupByTopic iterates over sorted partitions, one topic at a time.
func groupByTopic(ps []group.Partition) func(yield func(string, []int32) bool) {
	return func(yield func(string, []int32) bool) {
		for len(ps) > 0 {
			n := slices.IndexFunc(ps, func(p topic.Partition) bool { return p.Topic != ps[0].Topic })
			if n < 0 {
				n = len(ps)
			}
			var parts []int32
			for _, p := range ps[:n] {
				parts = append(parts, int32(p.ID))
			}
			if !yield(ps[0].Topic, parts) {
				return
			}
			ps = ps[n:]
		}
	}
}

// handleConsumerGroupDescribe serves ConsumerGroupDescribe (KIP-848). v1 adds the member type (KIP-1099).
// It omits the topics that the client may not describe.
func (c *conn) handleConsumerGroupDescribe(q *kmsg.ConsumerGroupDescribeRequest) *kmsg.ConsumerGroupDescribeResponse {
	r := q.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
	image, visible := c.f.svc.Image(), c.f.svc.Access().VisibleTo(c.caller)
	for _, name := range q.Groups {
		rg := kmsg.NewConsumerGroupDescribeResponseGroup()
		rg.Group = name
		if q.IncludeAuthorizedOperations {
			rg.AuthorizedOperations = c.authorizedOperations(metadata.GroupResource, name)
		}
		if rg.ErrorCode = c.authorizeGroup(metadata.Describe, name); rg.ErrorCode != 0 {
			r.Groups = append(r.Groups, rg)
			continue
		}
		d, err := awaitErr(func(done func(coordinator.ConsumerGroup, error)) { c.f.svc.Coordinator().DescribeConsumer(name, done) })
		if err != nil {
			rg.ErrorCode, rg.ErrorMessage = coordinatorErrorCode(err), errorMessage(err)
			r.Groups = append(r.Groups, rg)
			continue
		}
		rg.State, rg.Epoch, rg.AssignmentEpoch, rg.AssignorName = string(d.State), d.Epoch, d.Epoch, d.Assignor
		for _, m := range d.Members {
			m.Topics = visible.Topics(m.Topics)
			m.Assigned, m.Target = visible.Partitions(m.Assigned), visible.Partitions(m.Target)
			rm := kmsg.NewConsumerGroupDescribeResponseGroupMember()
			rm.MemberID, rm.MemberEpoch, rm.ClientID, rm.ClientHost, rm.SubscribedTopics = m.ID, m.Epoch, m.ClientID, m.ClientHost, m.Topics
			rm.SubscribedTopicRegex = &m.Pattern
			if m.Instance != "" {
				rm.InstanceID = &m.Instance
			}
			if m.Rack != "" {
				rm.RackID = &m.Rack
			}
			rm.Assignment, rm.TargetAssignment = toAssignment(image, m.Assigned), toAssignment(image, m.Target)
			if q.Version >= 1 {
				rm.MemberType = 1 // consumer protocol, as opposed to classic
			}
			rg.Members = append(rg.Members, rm)
		}
		r.Groups = append(r.Groups, rg)
	}
	return r
}

func toAssignment(image *metadata.Image, ps []group.Partition) kmsg.Assignment {
	out := kmsg.NewAssignment()
	for name, parts := range groupByTopic(ps) {
		x := kmsg.NewAssignmentTopicPartition()
		x.Topic, x.Partitions = name, parts
		if t := findTopic(image, name); t != nil {
			x.TopicID = t.ID
		}
		out.TopicPartitions = append(out.TopicPartitions, x)
	}
	return out
}

// checkMemberEpoch validates the member ID and epoch of an OffsetFetch request and returns 0 or an error code.
func (c *conn) checkMemberEpoch(name, member string, epoch int32) int16 {
	if member == "" {
		return 0
	}
	err := await(func(done func(error)) { c.f.svc.Coordinator().CheckConsumer(name, member, epoch, done) })
	if n := coordinatorErrorCode(err); n == kerr.UnknownMemberID.Code || n == kerr.StaleMemberEpoch.Code {
		return n
	}
	return 0
}
