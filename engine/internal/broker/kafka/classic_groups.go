package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/group"
	"logbook/engine/metadata"
)

func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// handleJoinGroup serves JoinGroup and blocks until the join phase ends. From v4 a new member first obtains its ID
// (KIP-394). v5 adds static membership (KIP-345), and v9 lets a returning static leader skip the assignment (KIP-814).
func (c *conn) handleJoinGroup(q *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	r := q.ResponseKind().(*kmsg.JoinGroupResponse)
	if r.ErrorCode = c.authorizeGroup(metadata.Read, q.Group); r.ErrorCode != 0 {
		return r
	}
	join := group.ClassicJoin{
		Member: q.MemberID, Instance: orEmpty(q.InstanceID), ClientID: c.clientID, Host: "/" + c.caller.Host,
		Session: time.Duration(q.SessionTimeoutMillis) * time.Millisecond, Rebalance: time.Duration(max(0, q.RebalanceTimeoutMillis)) * time.Millisecond,
		ProtocolType: q.ProtocolType, TwoSteps: q.Version >= 4,
	}
	for _, p := range q.Protocols {
		join.Protocols = append(join.Protocols, group.Protocol{Name: p.Name, Metadata: p.Metadata})
	}
	o := await(func(done func(group.ClassicReply)) { c.f.svc.Coordinator().JoinClassic(q.Group, join, done) })
	r.ErrorCode = coordinatorErrorCode(o.Err)
	r.Generation, r.LeaderID, r.MemberID, r.SkipAssignment = o.Generation, o.Leader, o.Member, o.SkipAssignment
	// A static group leader that restarted must not compute a new assignment, but SkipAssignment needs JoinGroup v9. For
	// older versions, name its old member ID as the leader, so that it acts as a follower.
	if o.SkipAssignment && q.Version < 9 {
		r.LeaderID, o.Members = o.Former, nil
	}
	if o.Err == nil {
		r.ProtocolType, r.Protocol = &q.ProtocolType, &o.Protocol
	}
	for _, m := range o.Members {
		rm := kmsg.NewJoinGroupResponseMember()
		rm.MemberID, rm.ProtocolMetadata = m.ID, m.Metadata
		if m.Instance != "" {
			rm.InstanceID = &m.Instance
		}
		r.Members = append(r.Members, rm)
	}
	return r
}

// handleSyncGroup serves SyncGroup and blocks until the leader has sent the assignment. v5 adds the protocol type and name (KIP-559).
func (c *conn) handleSyncGroup(q *kmsg.SyncGroupRequest) *kmsg.SyncGroupResponse {
	r := q.ResponseKind().(*kmsg.SyncGroupResponse)
	if r.ErrorCode = c.authorizeGroup(metadata.Read, q.Group); r.ErrorCode != 0 {
		return r
	}
	sync := group.ClassicRequest{
		Member: q.MemberID, Instance: orEmpty(q.InstanceID), Generation: q.Generation,
		ProtocolType: orEmpty(q.ProtocolType), Protocol: orEmpty(q.Protocol), Assignments: map[string][]byte{},
	}
	for _, a := range q.GroupAssignment {
		sync.Assignments[a.MemberID] = a.MemberAssignment
	}
	o := await(func(done func(group.ClassicReply)) { c.f.svc.Coordinator().SyncClassic(q.Group, sync, done) })
	r.ErrorCode = coordinatorErrorCode(o.Err)
	r.MemberAssignment = o.Assignment
	if r.MemberAssignment == nil {
		r.MemberAssignment = []byte{}
	}
	if o.Err == nil {
		r.ProtocolType, r.Protocol = q.ProtocolType, &o.Protocol
	}
	return r
}

// handleHeartbeat serves Heartbeat for classic groups. v3 adds the instance ID (KIP-345).
func (c *conn) handleHeartbeat(q *kmsg.HeartbeatRequest) *kmsg.HeartbeatResponse {
	r := q.ResponseKind().(*kmsg.HeartbeatResponse)
	if r.ErrorCode = c.authorizeGroup(metadata.Read, q.Group); r.ErrorCode != 0 {
		return r
	}
	beat := group.ClassicRequest{Member: q.MemberID, Instance: orEmpty(q.InstanceID), Generation: q.Generation}
	r.ErrorCode = coordinatorErrorCode(await(func(done func(error)) { c.f.svc.Coordinator().HeartbeatClassic(q.Group, beat, done) }))
	return r
}

// handleLeaveGroup serves LeaveGroup. From v3 a request can remove several members (KIP-345).
func (c *conn) handleLeaveGroup(q *kmsg.LeaveGroupRequest) *kmsg.LeaveGroupResponse {
	r := q.ResponseKind().(*kmsg.LeaveGroupResponse)
	if r.ErrorCode = c.authorizeGroup(metadata.Read, q.Group); r.ErrorCode != 0 {
		return r
	}
	leave := func(member, instance string) int16 {
		return coordinatorErrorCode(await(func(done func(error)) {
			c.f.svc.Coordinator().LeaveClassic(q.Group, group.ClassicRequest{Member: member, Instance: instance}, done)
		}))
	}
	if q.Version < 3 {
		r.ErrorCode = leave(q.MemberID, "")
		return r
	}
	for _, m := range q.Members {
		rm := kmsg.NewLeaveGroupResponseMember()
		rm.MemberID, rm.InstanceID = m.MemberID, m.InstanceID
		rm.ErrorCode = leave(m.MemberID, orEmpty(m.InstanceID))
		if n := rm.ErrorCode; n == kerr.NotCoordinator.Code || n == kerr.CoordinatorNotAvailable.Code {
			r.ErrorCode = n
		}
		r.Members = append(r.Members, rm)
	}
	return r
}
