package kafka

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/share"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// shareAcks holds a request's acknowledgements for one partition.
type shareAcks struct {
	sharePartition
	acks []share.Ack
}

func ackOf(first, last int64, types []int8) share.Ack {
	a := share.Ack{First: first, Last: last, Outcomes: make([]share.Outcome, len(types))}
	for i, t := range types {
		a.Outcomes[i] = share.Outcome(t)
	}
	return a
}

// resolveShareTopic returns the name for a topic ID, or an error code if it is unknown or the client may not read it.
func (c *conn) resolveShareTopic(id topic.ID) (string, int16) {
	name, code := c.topicName("", id, true)
	if code == 0 {
		code = c.authorizeTopic(metadata.Read, externalName(name))
	}
	if code == 0 && service.IsInternal(name) {
		code = kerr.TopicAuthorizationFailed.Code
	}
	return name, code
}

// acknowledge applies a member's acknowledgements, and returns Kafka's code for each partition.
func (c *conn) acknowledge(who shareMember, all []shareAcks, renews bool) []int16 {
	out := make([]int16, len(all))
	var wait sync.WaitGroup
	for i, a := range all {
		name, code := c.resolveShareTopic(a.topic)
		for _, ack := range a.acks {
			for _, o := range ack.Outcomes {
				if o == share.Renew && !renews {
					code = kerr.InvalidRequest.Code
				}
			}
		}
		out[i] = code
		if code != 0 {
			continue
		}
		wait.Add(1)
		c.f.svc.Acknowledge(who.group, who.member, service.Partition{Topic: name, ID: int(a.partition)}, a.acks, func(err error) {
			out[i] = errorCode(err)
			wait.Done()
		})
	}
	wait.Wait()
	return out
}

// releaseShares releases all records that the session's member has acquired.
func (c *conn) releaseShares(x *shareSession) {
	var ps []service.Partition
	for _, p := range x.order {
		if name, code := c.topicName("", p.topic, true); code == 0 {
			ps = append(ps, service.Partition{Topic: name, ID: int(p.partition)})
		}
	}
	await(func(done func(struct{})) { c.f.svc.ReleaseShare(x.group, x.member, ps, func() { done(struct{}{}) }) })
}

func (c *conn) shareLockMillis(group string) int32 {
	return int32(c.f.svc.Image().GroupNumber(group, metadata.ShareLock))
}

// authorizeShareMember validates and authorizes the group and member ID of a request.
func (c *conn) authorizeShareMember(group, member *string) (shareMember, int16) {
	who := shareMember{orEmpty(group), orEmpty(member)}
	if code := c.authorizeGroup(metadata.Read, who.group); code != 0 {
		return who, code
	}
	if who.group == "" || who.member == "" || len(who.member) > 36 {
		return who, kerr.InvalidRequest.Code
	}
	return who, 0
}

// handleShareFetch serves ShareFetch (KIP-932): it applies the member's acknowledgements and then acquires new records.
// v2 adds a strict record limit (KIP-1206) and lock renewal (KIP-1222).
func (c *conn) handleShareFetch(q *kmsg.ShareFetchRequest) *kmsg.ShareFetchResponse {
	r := q.ResponseKind().(*kmsg.ShareFetchResponse)
	who, code := c.authorizeShareMember(q.GroupID, q.MemberID)
	r.ErrorCode = code
	if code != 0 {
		return r
	}
	var acks []shareAcks
	var add, remove []sharePartition
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			place := sharePartition{t.TopicID, p.Partition}
			add = append(add, place)
			if len(p.AcknowledgementBatches) == 0 {
				continue
			}
			a := shareAcks{sharePartition: place}
			for _, b := range p.AcknowledgementBatches {
				a.acks = append(a.acks, ackOf(b.FirstOffset, b.LastOffset, b.AcknowledgeTypes))
			}
			acks = append(acks, a)
		}
	}
	for _, t := range q.ForgottenTopicsData {
		for _, p := range t.Partitions {
			remove = append(remove, sharePartition{t.TopicID, p})
		}
	}
	if q.IsRenewAck && (q.MaxBytes != 0 || q.MinBytes != 0 || q.MaxRecords != 0 || q.MaxWaitMillis != 0) || q.ShareSessionEpoch == 0 && len(acks) > 0 {
		r.ErrorCode = kerr.InvalidRequest.Code
		return r
	}
	var x *shareSession
	if q.ShareSessionEpoch == 0 {
		x, code = c.f.shares.open(c, who)
	} else {
		x, code = c.f.shares.advanceEpoch(who, q.ShareSessionEpoch)
	}
	var partitions []sharePartition
	if code == 0 && q.ShareSessionEpoch != -1 {
		partitions, code = c.f.shares.updatePartitions(x, add, remove)
	}
	r.ErrorCode = code
	if code != 0 {
		return r
	}
	r.AcquisitionLockTimeoutMillis = c.shareLockMillis(who.group)
	reply := shareResponseBuilder{c: c, r: r, at: map[sharePartition][2]int{}}
	for i, code := range c.acknowledge(who, acks, q.IsRenewAck) {
		reply.partition(acks[i].sharePartition).AcknowledgeErrorCode = code
	}
	switch {
	case q.ShareSessionEpoch == -1:
		c.releaseShares(x)
	case !q.IsRenewAck:
		served := c.acquireRecords(q, who, partitions, len(acks) > 0, &reply)
		c.f.shares.moveToBack(x, served)
		if len(served) == 0 { // delayed records could arrive too late to be acknowledged
			c.delayFetchInDrain()
		}
	}
	return r
}

// acquireRecords acquires records from the session's partitions and returns the set of partitions that had any.
func (c *conn) acquireRecords(
	q *kmsg.ShareFetchRequest, who shareMember, partitions []sharePartition, acked bool, reply *shareResponseBuilder,
) map[sharePartition]bool {
	want := service.ShareFetch{
		Group: who.group, Member: who.member, Fresh: q.ShareSessionEpoch == 0, Limit: int64(q.MaxRecords),
		Whole: q.ShareAcquireMode == 0, MaxBytes: min(int(q.MaxBytes), maxFetchBytes),
	}
	if want.Limit <= 0 && want.Whole { // in record_limit mode, Java sends 0 to acquire nothing
		want.Limit = 500
	}
	if want.MaxBytes <= 0 {
		want.MaxBytes = maxFetchBytes
	}
	at := map[service.Partition]sharePartition{}
	failed := false
	for _, p := range partitions {
		name, code := c.resolveShareTopic(p.topic)
		if code != 0 {
			reply.partition(p).ErrorCode = code
			failed = true
			continue
		}
		of := service.Partition{Topic: name, ID: int(p.partition)}
		at[of] = p
		want.Partitions = append(want.Partitions, of)
	}
	if !acked && !failed { // long-poll only if there are no acknowledgement results or errors to return
		want.MaxWait = time.Duration(q.MaxWaitMillis) * time.Millisecond
	}
	want.Reserve, want.Release = c.f.cfg.Memory.Reserver(1)
	result := make(chan []service.ShareFetchResult, 1)
	stop := context.AfterFunc(c.f.drain, c.f.svc.FetchShare(want, func(f []service.ShareFetchResult) { result <- f }))
	got := <-result
	stop()
	served := map[sharePartition]bool{}
	c.lastShare = shareDelivery{shareMember: who}
	for _, f := range got {
		if f.Err == nil && len(f.Acquired) == 0 {
			continue
		}
		p := at[f.Partition]
		rp := reply.partition(p)
		if rp.ErrorCode = fetchErrorCode(f.Err); rp.ErrorCode != 0 {
			rp.CurrentLeader.LeaderID, rp.CurrentLeader.LeaderEpoch = reply.addLeaderHint(rp.ErrorCode, f.Partition)
			continue
		}
		served[p] = true
		rp.Records = f.Frames
		given := shareAcks{sharePartition: p}
		for _, a := range f.Acquired {
			given.acks = append(given.acks, share.Ack{Range: a.Range, Outcomes: []share.Outcome{share.Release}})
			ra := kmsg.NewShareFetchResponseTopicPartitionAcquiredRecord()
			ra.FirstOffset, ra.LastOffset, ra.DeliveryCount = a.First, a.Last, int16(a.Deliveries)
			rp.AcquiredRecords = append(rp.AcquiredRecords, ra)
		}
		c.lastShare.releases = append(c.lastShare.releases, given)
	}
	return served
}

// shareResponseBuilder builds a ShareFetch response, adding topics and partitions on demand.
type shareResponseBuilder struct {
	c  *conn
	r  *kmsg.ShareFetchResponse
	at map[sharePartition][2]int
}

func (s *shareResponseBuilder) partition(p sharePartition) *kmsg.ShareFetchResponseTopicPartition {
	if at, ok := s.at[p]; ok {
		return &s.r.Topics[at[0]].Partitions[at[1]]
	}
	i := len(s.r.Topics)
	for k, t := range s.r.Topics {
		if t.TopicID == p.topic {
			i = k
		}
	}
	if i == len(s.r.Topics) {
		t := kmsg.NewShareFetchResponseTopic()
		t.TopicID = p.topic
		s.r.Topics = append(s.r.Topics, t)
	}
	t := &s.r.Topics[i]
	rp := kmsg.NewShareFetchResponseTopicPartition()
	rp.Partition, rp.CurrentLeader.LeaderID, rp.CurrentLeader.LeaderEpoch = p.partition, -1, -1
	rp.Records = []byte{} // must not be nil, because the Java client fails on a null Records field
	s.at[p] = [2]int{i, len(t.Partitions)}
	t.Partitions = append(t.Partitions, rp)
	return &t.Partitions[len(t.Partitions)-1]
}

// addLeaderHint redirects the client after a leadership error (KIP-951). It adds the current leader's address to the
// response, and returns that leader's ID and epoch. Both are -1 if there is no redirect.
func (s *shareResponseBuilder) addLeaderHint(code int16, p service.Partition) (id, epoch int32) {
	to, epoch, ok := s.c.leaderHint(code, p)
	if !ok {
		return -1, -1
	}
	for _, n := range s.r.NodeEndpoints {
		if n.NodeID == int32(to) {
			return int32(to), epoch
		}
	}
	if host, port, ok := s.c.endpoint(to); ok {
		n := kmsg.NewShareFetchResponseNodeEndpoint()
		n.NodeID, n.Host, n.Port, n.Rack = int32(to), host, port, s.c.rackOf(to)
		s.r.NodeEndpoints = append(s.r.NodeEndpoints, n)
	}
	return int32(to), epoch
}

// handleShareAcknowledge serves ShareAcknowledge (KIP-932), which acknowledges records without fetching.
func (c *conn) handleShareAcknowledge(q *kmsg.ShareAcknowledgeRequest) *kmsg.ShareAcknowledgeResponse {
	r := q.ResponseKind().(*kmsg.ShareAcknowledgeResponse)
	who, code := c.authorizeShareMember(q.GroupID, q.MemberID)
	if code == 0 && q.ShareSessionEpoch == 0 {
		code = kerr.InvalidShareSessionEpoch.Code // only ShareFetch can open a session
	}
	var x *shareSession
	if code == 0 {
		x, code = c.f.shares.advanceEpoch(who, q.ShareSessionEpoch)
	}
	r.ErrorCode = code
	if code != 0 {
		return r
	}
	r.AcquisitionLockTimeoutMillis = c.shareLockMillis(who.group)
	var acks []shareAcks
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			a := shareAcks{sharePartition: sharePartition{t.TopicID, p.Partition}}
			for _, b := range p.AcknowledgementBatches {
				a.acks = append(a.acks, ackOf(b.FirstOffset, b.LastOffset, b.AcknowledgeTypes))
			}
			acks = append(acks, a)
		}
	}
	codes := c.acknowledge(who, acks, q.IsRenewAck)
	for _, t := range q.Topics {
		rt := kmsg.NewShareAcknowledgeResponseTopic()
		rt.TopicID = t.TopicID
		for _, p := range t.Partitions {
			rp := kmsg.NewShareAcknowledgeResponseTopicPartition()
			rp.Partition, rp.ErrorCode, rp.CurrentLeader.LeaderID, rp.CurrentLeader.LeaderEpoch = p.Partition, codes[0], -1, -1
			codes = codes[1:]
			if name, known := c.topicName("", t.TopicID, true); known == 0 {
				if id, epoch, ok := c.leaderHint(rp.ErrorCode, service.Partition{Topic: name, ID: int(p.Partition)}); ok {
					rp.CurrentLeader.LeaderID, rp.CurrentLeader.LeaderEpoch = int32(id), epoch
				}
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	if q.ShareSessionEpoch == -1 {
		c.releaseShares(x)
	}
	return r
}
