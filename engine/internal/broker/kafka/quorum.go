package kafka

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// This file serves the admin APIs for the metadata quorum and its members.

// quorumStatus returns the state of the metadata quorum, or nil if the cluster does not use the Raft-based controller.
func (c *conn) quorumStatus() *controller.QuorumStatus {
	q, _ := awaitErr(func(done func(*controller.QuorumStatus, error)) {
		c.f.svc.Quorum(func(q *controller.QuorumStatus) { done(q, nil) })
	})
	return q
}

// handleDescribeQuorum serves DescribeQuorum (KIP-595). v1 adds timestamps (KIP-836) and v2 the endpoints of nodes (KIP-853).
func (c *conn) handleDescribeQuorum(q *kmsg.DescribeQuorumRequest) *kmsg.DescribeQuorumResponse {
	r := q.ResponseKind().(*kmsg.DescribeQuorumResponse)
	if r.ErrorCode = c.authorizeCluster(metadata.Describe); r.ErrorCode != 0 {
		return r
	}
	status := c.quorumStatus()
	if status == nil { // without Raft, report the single controller as a quorum of one
		at := c.f.svc.ControllerID()
		if at == replica.None {
			r.ErrorCode = kerr.UnsupportedVersion.Code
			r.ErrorMessage = new("there is no metadata quorum: the controller type is " + c.f.svc.Controller())
			return r
		}
		decisions := c.f.svc.AppliedIndex()
		status = &controller.QuorumStatus{
			Term: 1, Active: at, Voters: []replica.BrokerID{at}, Committed: decisions, Applied: decisions, Lag: map[replica.BrokerID]uint64{at: 0},
		}
	}
	for _, t := range q.Topics {
		rt := kmsg.NewDescribeQuorumResponseTopic()
		rt.Topic = t.Topic
		for _, p := range t.Partitions {
			rp := kmsg.NewDescribeQuorumResponseTopicPartition()
			rp.Partition = p.Partition
			if t.Topic == metadata.LogName && p.Partition == 0 {
				fillQuorum(&rp, status, c.f.svc.Now())
			} else {
				rp.ErrorCode = kerr.UnknownTopicOrPartition.Code
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	if q.Version >= 2 {
		for _, b := range c.f.svc.Processes() {
			n := kmsg.NewDescribeQuorumResponseNode()
			n.NodeID = int32(b.ID)
			if host, port, ok := c.endpoint(b.ID); ok {
				l := kmsg.NewDescribeQuorumResponseNodeListener()
				l.Name, l.Host, l.Port = "CONTROLLER", host, uint16(port)
				n.Listeners = append(n.Listeners, l)
			}
			r.Nodes = append(r.Nodes, n)
		}
	}
	return r
}

// fillQuorum fills in a DescribeQuorum response with the leader, voters and observers. Logbook does not track fetch
// times, so LastCaughtUpTimestamp is the current time for every member that is caught up.
func fillQuorum(r *kmsg.DescribeQuorumResponseTopicPartition, q *controller.QuorumStatus, now time.Time) {
	r.LeaderID, r.LeaderEpoch, r.HighWatermark = int32(q.Active), int32(min(q.Term, 1<<31-1)), int64(q.Committed)
	if q.Active == replica.None {
		r.LeaderID = -1
	}
	states := func(ids []replica.BrokerID) (out []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) {
		for _, id := range ids {
			s := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
			s.ReplicaID, s.LogEndOffset = int32(id), -1
			if lag, known := q.Lag[id]; known {
				s.LogEndOffset = int64(q.Committed) - int64(min(lag, q.Committed))
				if lag == 0 {
					s.LastCaughtUpTimestamp = now.UnixMilli()
				}
			}
			if id == q.Active {
				s.LastFetchTimestamp, s.LastCaughtUpTimestamp = now.UnixMilli(), now.UnixMilli()
			}
			out = append(out, s)
		}
		return out
	}
	r.CurrentVoters, r.Observers = states(q.Voters), states(q.Learners)
}

// changeMember adds or removes a broker, or changes whether it is a voter.
func (c *conn) changeMember(id int32, kind controller.MemberChangeKind) (int16, *string) {
	if code := c.authorizeCluster(metadata.Alter); code != 0 {
		return code, nil
	}
	err := c.runAdmin("change_member", details{"broker": id, "change": kind}, func(done func(error)) {
		c.f.svc.ChangeMember(controller.MemberChange{Broker: service.BrokerID(id), Kind: kind}, done)
	})
	return adminErrorCode(err), errorMessage(err)
}

// handleUnregisterBroker serves UnregisterBroker (KIP-631).
func (c *conn) handleUnregisterBroker(q *kmsg.UnregisterBrokerRequest) *kmsg.UnregisterBrokerResponse {
	r := q.ResponseKind().(*kmsg.UnregisterBrokerResponse)
	if _, known := c.f.svc.Image().Broker(service.BrokerID(q.BrokerID)); !known {
		r.ErrorCode = kerr.BrokerIDNotRegistered.Code
		return r
	}
	r.ErrorCode, r.ErrorMessage = c.changeMember(q.BrokerID, controller.RemoveBroker)
	return r
}

// handleAddRaftVoter serves AddRaftVoter (KIP-853).
func (c *conn) handleAddRaftVoter(q *kmsg.AddRaftVoterRequest) *kmsg.AddRaftVoterResponse {
	r := q.ResponseKind().(*kmsg.AddRaftVoterResponse)
	r.ErrorCode, r.ErrorMessage = c.changeVoter(q.ClusterID, q.VoterID, false, kerr.DuplicateVoter, controller.GiveVote)
	return r
}

// handleRemoveRaftVoter serves RemoveRaftVoter (KIP-853).
func (c *conn) handleRemoveRaftVoter(q *kmsg.RemoveRaftVoterRequest) *kmsg.RemoveRaftVoterResponse {
	r := q.ResponseKind().(*kmsg.RemoveRaftVoterResponse)
	r.ErrorCode, r.ErrorMessage = c.changeVoter(q.ClusterID, q.VoterID, true, kerr.VoterNotFound, controller.TakeVote)
	return r
}

// changeVoter adds a broker to the Raft voters or removes it. It fails with mismatchErr if the broker's current voter
// status differs from expectVoter.
func (c *conn) changeVoter(cluster *string, id int32, expectVoter bool, mismatchErr *kerr.Error, kind controller.MemberChangeKind) (int16, *string) {
	switch status := c.quorumStatus(); {
	case cluster != nil && *cluster != c.f.svc.ClusterID():
		return kerr.InconsistentClusterID.Code, nil
	case status != nil && slices.Contains(status.Voters, service.BrokerID(id)) != expectVoter:
		return mismatchErr.Code, nil
	}
	return c.changeMember(id, kind)
}
