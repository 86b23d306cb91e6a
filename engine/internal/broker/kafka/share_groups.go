package kafka

import (
	"cmp"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/share"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// groupErrorCode returns the Kafka error code for a KIP-848 or share group request. A group of the wrong type is
// reported as not found.
func groupErrorCode(err error) int16 {
	if n := coordinatorErrorCode(err); n != kerr.InconsistentGroupProtocol.Code {
		return n
	}
	return kerr.GroupIDNotFound.Code
}

// handleShareGroupHeartbeat serves ShareGroupHeartbeat (KIP-932), with which members join, receive assignments and leave.
func (c *conn) handleShareGroupHeartbeat(q *kmsg.ShareGroupHeartbeatRequest) *kmsg.ShareGroupHeartbeatResponse {
	r := q.ResponseKind().(*kmsg.ShareGroupHeartbeatResponse)
	r.ErrorCode = c.authorizeGroup(metadata.Read, q.GroupID)
	for _, name := range q.SubscribedTopicNames {
		r.ErrorCode = cmp.Or(r.ErrorCode, c.authorizeTopic(metadata.Describe, name))
	}
	if r.ErrorCode == 0 && (q.GroupID == "" || len(q.MemberID) > 36 || q.RackID != nil && strings.TrimSpace(*q.RackID) == "") {
		r.ErrorCode = kerr.InvalidRequest.Code
	}
	if r.ErrorCode != 0 {
		return r
	}
	beat := group.ShareHeartbeat{
		Member: q.MemberID, Rack: orEmpty(q.RackID), ClientID: c.clientID, Host: "/" + c.caller.Host, Epoch: q.MemberEpoch, Topics: q.SubscribedTopicNames,
	}
	o, err := awaitErr(func(done func(group.ConsumerReply, error)) {
		c.f.svc.Coordinator().HeartbeatShare(q.GroupID, beat, done)
	})
	if err != nil {
		r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		return r
	}
	r.MemberID, r.MemberEpoch, r.HeartbeatIntervalMillis = &o.Member, o.Epoch, int32(o.Interval.Milliseconds())
	if o.Assigned != nil {
		r.Assignment = new(kmsg.ShareGroupHeartbeatResponseAssignment)
		r.Assignment.TopicPartitions = []kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{}
		for name, parts := range groupByTopic(o.Assigned) {
			if t := findTopic(c.f.svc.Image(), name); t != nil {
				x := kmsg.NewShareGroupHeartbeatResponseAssignmentTopicPartition()
				x.TopicID, x.Partitions = t.ID, parts
				r.Assignment.TopicPartitions = append(r.Assignment.TopicPartitions, x)
			}
		}
	}
	return r
}

// handleShareGroupDescribe serves ShareGroupDescribe (KIP-932).
func (c *conn) handleShareGroupDescribe(q *kmsg.ShareGroupDescribeRequest) *kmsg.ShareGroupDescribeResponse {
	r := q.ResponseKind().(*kmsg.ShareGroupDescribeResponse)
	for _, name := range q.GroupIDs {
		rg := kmsg.NewShareGroupDescribeResponseGroup()
		rg.GroupID = name
		if rg.ErrorCode = c.authorizeGroup(metadata.Describe, name); rg.ErrorCode == 0 {
			c.describeShare(&rg)
		}
		if q.IncludeAuthorizedOperations {
			rg.AuthorizedOperations = c.authorizedOperations(metadata.GroupResource, name)
		}
		r.Groups = append(r.Groups, rg)
	}
	return r
}

func (c *conn) describeShare(rg *kmsg.ShareGroupDescribeResponseGroup) {
	d, err := awaitErr(func(done func(coordinator.ShareGroup, error)) { c.f.svc.Coordinator().DescribeShare(rg.GroupID, done) })
	if err != nil {
		rg.ErrorCode, rg.ErrorMessage = groupErrorCode(err), errorMessage(err)
		return
	}
	rg.GroupState, rg.GroupEpoch, rg.AssignmentEpoch, rg.Assignor = string(d.State), d.Epoch, d.Epoch, "simple"
	for _, m := range d.Members {
		rm := kmsg.NewShareGroupDescribeResponseGroupMember()
		rm.MemberID, rm.MemberEpoch, rm.ClientID, rm.ClientHost, rm.SubscribedTopicNames = m.ID, m.Epoch, m.ClientID, m.ClientHost, m.Topics
		if m.Rack != "" {
			rm.RackID = &m.Rack
		}
		for name, parts := range groupByTopic(m.Assigned) {
			x := kmsg.NewShareGroupDescribeResponseGroupMemberAssignmentTopicPartition()
			x.Topic, x.Partitions = name, parts
			if t := findTopic(c.f.svc.Image(), name); t != nil {
				x.TopicID = t.ID
			}
			rm.Assignment.TopicPartitions = append(rm.Assignment.TopicPartitions, x)
		}
		rg.Members = append(rg.Members, rm)
	}
}

// topicID returns the ID of a topic, or the zero ID if it does not exist.
func (c *conn) topicID(name string) topic.ID {
	if t := c.f.svc.Image().Topic(name); t != nil {
		return t.ID
	}
	return topic.ID{}
}

// handleDescribeShareOffsets serves DescribeShareGroupOffsets (KIP-932). v1 adds the lag (KIP-1226).
func (c *conn) handleDescribeShareOffsets(q *kmsg.DescribeShareGroupOffsetsRequest) *kmsg.DescribeShareGroupOffsetsResponse {
	r := q.ResponseKind().(*kmsg.DescribeShareGroupOffsetsResponse)
	for _, g := range q.Groups {
		var wanted []service.Partition
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				wanted = append(wanted, service.Partition{Topic: t.Topic, ID: int(p)})
			}
		}
		rg := kmsg.NewDescribeShareGroupOffsetsResponseGroup()
		rg.GroupID = g.GroupID
		found, code := c.fetchOffsets(g.GroupID, wanted, g.Topics == nil, false)
		rg.ErrorCode = code
		var ps []service.Partition
		for _, x := range found {
			ps = append(ps, x.p)
		}
		ends := await(func(done func([]int64)) { c.f.svc.HighWatermarks(ps, done) })
		for i, x := range found {
			if n := len(rg.Topics); n == 0 || rg.Topics[n-1].Topic != x.p.Topic {
				t := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopic()
				t.Topic, t.TopicID = x.p.Topic, c.topicID(x.p.Topic)
				rg.Topics = append(rg.Topics, t)
			}
			t := &rg.Topics[len(rg.Topics)-1]
			p := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopicPartition()
			p.Partition, p.StartOffset, p.ErrorCode = int32(x.p.ID), x.at.Offset, x.code
			if a, ok := c.f.svc.Image().Assignment(x.p); ok {
				p.LeaderEpoch = a.LeaderEpoch
			}
			if x.at.Offset >= 0 {
				p.Lag = shareLag(x, ends[i])
			}
			t.Partitions = append(t.Partitions, p)
		}
		r.Groups = append(r.Groups, rg)
	}
	return r
}

// shareLag returns the number of offsets below endOffset that the share group has yet to process, or -1 if that is
// unknown.
func shareLag(x offsetResult, endOffset int64) int64 {
	if endOffset < 0 {
		return -1
	}
	view, err := share.Restore(share.Options{}, x.at.Offset, []byte(x.at.Note.Deliveries))
	if err != nil {
		return -1
	}
	return max(0, endOffset-view.Start()-view.Done())
}

// handleAlterShareOffsets serves AlterShareGroupOffsets (KIP-932), which resets the start offsets of an empty share group.
func (c *conn) handleAlterShareOffsets(q *kmsg.AlterShareGroupOffsetsRequest) *kmsg.AlterShareGroupOffsetsResponse {
	r := q.ResponseKind().(*kmsg.AlterShareGroupOffsetsResponse)
	if r.ErrorCode = c.authorizeGroup(metadata.Read, q.GroupID); r.ErrorCode != 0 {
		return r
	}
	offsets := map[service.Partition]int64{}
	for _, t := range q.Topics {
		rt := kmsg.NewAlterShareGroupOffsetsResponseTopic()
		rt.Topic, rt.TopicID = t.Topic, c.topicID(t.Topic)
		refused := c.authorizeTopic(metadata.Read, t.Topic)
		for _, p := range t.Partitions {
			rp := kmsg.NewAlterShareGroupOffsetsResponseTopicPartition()
			of := service.Partition{Topic: t.Topic, ID: int(p.Partition)}
			rp.Partition, rp.ErrorCode = p.Partition, refused
			switch {
			case refused != 0:
			case c.f.svc.Image().Check(of) != nil || service.IsInternal(t.Topic):
				rp.ErrorCode = kerr.UnknownTopicOrPartition.Code
			case p.StartOffset < 0:
				rp.ErrorCode = kerr.InvalidRequest.Code
			default:
				offsets[of] = p.StartOffset
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	err := c.runAdmin("set_offsets", details{"group": q.GroupID, "topics": q.Topics}, func(done func(error)) {
		c.f.svc.Coordinator().SetShared(q.GroupID, offsets, done)
	})
	r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
	if err != nil {
		r.Topics = nil
	}
	return r
}

// handleDeleteShareOffsets serves DeleteShareGroupOffsets (KIP-932), which deletes an empty share group's offsets for whole topics.
func (c *conn) handleDeleteShareOffsets(q *kmsg.DeleteShareGroupOffsetsRequest) *kmsg.DeleteShareGroupOffsetsResponse {
	r := q.ResponseKind().(*kmsg.DeleteShareGroupOffsetsResponse)
	if r.ErrorCode = c.authorizeGroup(metadata.Delete, q.GroupID); r.ErrorCode != 0 {
		return r
	}
	d, err := awaitErr(func(done func(coordinator.ShareGroup, error)) { c.f.svc.Coordinator().DescribeShare(q.GroupID, done) })
	if err == nil && len(d.Members) > 0 {
		err = coordinator.ErrGroupNotEmpty
	}
	if err != nil {
		r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		return r
	}
	offsets, err := awaitErr(func(done func(map[service.Partition]coordinator.OffsetAndMetadata, error)) {
		c.f.svc.Coordinator().CommittedWithMetadata(q.GroupID, done)
	})
	gone := map[string]bool{}
	var ps []service.Partition
	for _, t := range q.Topics {
		rt := kmsg.NewDeleteShareGroupOffsetsResponseTopic()
		rt.Topic, rt.TopicID = t.Topic, c.topicID(t.Topic)
		if rt.ErrorCode = c.authorizeTopic(metadata.Read, t.Topic); rt.ErrorCode == 0 {
			if c.f.svc.Image().Topic(t.Topic) == nil {
				rt.ErrorCode = kerr.UnknownTopicOrPartition.Code
			}
			gone[t.Topic] = true
		}
		r.Topics = append(r.Topics, rt)
	}
	for p := range offsets {
		if gone[p.Topic] {
			ps = append(ps, p)
		}
	}
	if err == nil && len(ps) > 0 {
		_, err = awaitErr(func(done func(map[service.Partition]error, error)) {
			c.f.svc.Coordinator().DeleteOffsets(q.GroupID, ps, isSubscribed, done)
		})
		c.logChange("delete_offsets", details{"group": q.GroupID, "partitions": ps}, err)
	}
	r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
	return r
}
