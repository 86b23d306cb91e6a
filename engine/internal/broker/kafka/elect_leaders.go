package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
	"logbook/engine/service"
)

// Election types of ElectLeaders.
const (
	preferredElection = 0
	uncleanElection   = 1
)

// handleElectLeaders serves ElectLeaders: preferred elections (KIP-183) and, from v1, unclean ones (KIP-460). A null
// topic list selects all partitions, and the response then omits those that need no election.
func (c *conn) handleElectLeaders(q *kmsg.ElectLeadersRequest) *kmsg.ElectLeadersResponse {
	r := q.ResponseKind().(*kmsg.ElectLeadersResponse)
	if r.ErrorCode = c.authorizeCluster(metadata.Alter); r.ErrorCode != 0 {
		return r
	}
	topics := q.Topics
	known := q.ElectionType == preferredElection || q.ElectionType == uncleanElection
	if !known {
		r.ErrorCode = kerr.InvalidRequest.Code
	}
	if q.Topics == nil && known {
		image := c.f.svc.Image()
		for _, name := range image.Topics() {
			t := kmsg.NewElectLeadersRequestTopic()
			t.Topic = externalName(name)
			for i := range image.Topic(name).Partitions {
				t.Partitions = append(t.Partitions, int32(i))
			}
			topics = append(topics, t)
		}
	}
	for _, t := range topics {
		rt := kmsg.NewElectLeadersResponseTopic()
		rt.Topic = t.Topic
		for _, id := range t.Partitions {
			rp := kmsg.NewElectLeadersResponseTopicPartition()
			rp.Partition = id
			if !known {
				rp.ErrorCode, rp.ErrorMessage = kerr.InvalidRequest.Code, new("unknown election type; use 0 (preferred) or 1 (unclean)")
				rt.Partitions = append(rt.Partitions, rp)
				continue
			}
			err := c.runAdmin("elect_leader", details{"topic": t.Topic, "partition": id, "unclean": q.ElectionType == uncleanElection}, func(done func(error)) {
				c.f.svc.ElectLeader(service.Partition{Topic: storedName(t.Topic), ID: int(id)}, q.ElectionType == uncleanElection, done)
			})
			rp.ErrorCode, rp.ErrorMessage = adminErrorCode(err), errorMessage(err)
			if q.Topics == nil && rp.ErrorCode == kerr.ElectionNotNeeded.Code {
				continue
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		if len(rt.Partitions) > 0 {
			r.Topics = append(r.Topics, rt)
		}
	}
	return r
}
