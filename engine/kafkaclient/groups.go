package kafkaclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/commitguard"
	"logbook/engine/internal/stall"
	"logbook/engine/stream"
)

// In the classic rebalance protocol, the coordinator collects the members and the group leader assigns the partitions.
// Join saves the member list so that the leader can compute the assignment in Sync.

// memberKey identifies a member of a group.
type memberKey struct{ group, member string }

// memberState holds a member's state from its latest join.
type memberState struct {
	// c is the member's own franz-go client. Members cannot share a connection, because one member's blocked JoinGroup
	// request would hold up the JoinGroup requests of the others.
	c          *kgo.Client
	protocol   string
	isLeader   bool
	members    []group.Subscriber // set only on the group leader
	counts     map[string]int     // partition counts used for the assignment; set only on the group leader
	owned      []stream.Partition
	mustRejoin bool // the member revoked partitions and must rejoin so that they can be reassigned
}

const protocolType = "consumer"

func (t *transport) Join(ctx context.Context, name string, q stream.Join) (stream.Joined, error) {
	assignor, err := group.AssignorByName(q.Assignor)
	if err != nil {
		return stream.Joined{}, badRequest(err.Error())
	}
	// Only a new member needs its topics to exist. One that refused to rejoin would hold up the group's rebalance.
	if q.Member == "" {
		if _, err := t.Topics(ctx, q.Topics...); err != nil {
			return stream.Joined{}, err
		}
	}
	meta := kmsg.NewConsumerMemberMetadata()
	meta.Version, meta.Generation = 1, -1
	meta.Topics = slices.Sorted(slices.Values(q.Topics))
	for name, ids := range byTopic(q.Owned) {
		o := kmsg.NewConsumerMemberMetadataOwnedPartition()
		o.Topic, o.Partitions = name, ids
		meta.OwnedPartitions = append(meta.OwnedPartitions, o)
	}
	c := t.memberClient(name, q.Member)
	if q.Member == "" {
		if c, err = t.newClient(); err != nil {
			return stream.Joined{}, err
		}
	}
	j, err := t.join(ctx, c, name, q, assignor, meta)
	if err != nil && q.Member == "" {
		c.Close()
	}
	return j, err
}

// memberClient returns a member's dedicated client, or the shared client if it has none.
func (t *transport) memberClient(name, id string) *kgo.Client {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.members[memberKey{name, id}].c; c != nil {
		return c
	}
	return t.c
}

// ReleaseMember closes the client of a member that is closed or no longer in the group.
func (t *transport) ReleaseMember(name, id string) {
	t.mu.Lock()
	c := t.members[memberKey{name, id}].c
	delete(t.members, memberKey{name, id})
	t.mu.Unlock()
	if c != nil {
		c.Close()
	}
}

func (t *transport) join(
	ctx context.Context, c *kgo.Client, name string, q stream.Join, assignor group.Assignor, meta kmsg.ConsumerMemberMetadata,
) (stream.Joined, error) {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.MemberID, req.ProtocolType = name, q.Member, protocolType
	req.SessionTimeoutMillis = int32(q.SessionTimeout.Milliseconds())
	req.RebalanceTimeoutMillis = int32(cmp.Or(q.RebalanceTimeout, q.SessionTimeout).Milliseconds())
	if q.Instance != "" {
		req.InstanceID = new(q.Instance)
	}
	p := kmsg.NewJoinGroupRequestProtocol()
	p.Name, p.Metadata = assignor.Name(), meta.AppendTo(nil)
	req.Protocols = append(req.Protocols, p)
	r, err := req.RequestWith(ctx, interruptibleClient{c})
	if err == nil && errors.Is(kerr.ErrorForCode(r.ErrorCode), kerr.MemberIDRequired) {
		req.MemberID = r.MemberID // KIP-394: rejoin with the assigned ID
		r, err = req.RequestWith(ctx, interruptibleClient{c})
	}
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err != nil {
		if ctx.Err() != nil && q.Member == "" && q.Instance == "" && req.MemberID != "" {
			t.abortJoin(name, req.MemberID)
		}
		return stream.Joined{}, asOutage(ctx, convertError(err))
	}
	j := memberState{c: c, protocol: assignor.Name(), isLeader: r.LeaderID == r.MemberID && r.LeaderID != "", owned: q.Owned}
	for _, m := range r.Members {
		var meta kmsg.ConsumerMemberMetadata
		if err := meta.ReadFrom(m.ProtocolMetadata); err != nil {
			return stream.Joined{}, badRequest(fmt.Sprintf("cannot decode the subscription of member %s in group %q: %v", m.MemberID, name, err))
		}
		s := group.Subscriber{Member: m.MemberID, Topics: meta.Topics}
		for _, o := range meta.OwnedPartitions {
			for _, id := range o.Partitions {
				s.Owned = append(s.Owned, stream.Partition{Topic: o.Topic, ID: int(id)})
			}
		}
		j.members = append(j.members, s)
	}
	slices.SortFunc(j.members, func(a, b group.Subscriber) int { return cmp.Compare(a.Member, b.Member) })
	t.mu.Lock()
	t.members[memberKey{name, r.MemberID}] = j
	t.mu.Unlock()
	return stream.Joined{Member: r.MemberID, Generation: r.Generation}, nil
}

// abortJoin cleans up after a cancelled Join by sending LeaveGroup for the newly assigned member ID. The request runs
// in the background, because the caller's context is already done.
func (t *transport) abortJoin(name, member string) {
	t.leaving.RLock()
	go func() {
		defer t.leaving.RUnlock()
		ctx, cancel := stall.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		_ = t.Leave(ctx, name, stream.Membership{Member: member}) // if LeaveGroup fails, the broker removes the member after the session timeout
	}()
}

// byTopic groups partitions as Kafka's messages do: by topic, in order.
func byTopic(ps []stream.Partition) iter.Seq2[string, []int32] {
	ids := map[string][]int32{}
	for _, p := range ps {
		ids[p.Topic] = append(ids[p.Topic], int32(p.ID))
	}
	return func(yield func(string, []int32) bool) {
		for _, name := range slices.Sorted(maps.Keys(ids)) {
			if !yield(name, ids[name]) {
				return
			}
		}
	}
}

func (t *transport) Sync(ctx context.Context, name string, m stream.Membership) ([]stream.Partition, error) {
	key := memberKey{name, m.Member}
	t.mu.Lock()
	j := t.members[key]
	t.mu.Unlock()
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group, req.MemberID, req.Generation = name, m.Member, m.Generation
	req.ProtocolType, req.Protocol = new(protocolType), new(j.protocol)
	if m.Instance != "" {
		req.InstanceID = new(m.Instance)
	}
	if j.isLeader {
		assignments, err := t.computeAssignment(ctx, &j)
		if err != nil {
			return nil, err
		}
		req.GroupAssignment = assignments
	}
	r, err := req.RequestWith(ctx, interruptibleClient{t.memberClient(name, m.Member)})
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err != nil {
		return nil, asOutage(ctx, convertError(err))
	}
	var out []stream.Partition
	if len(r.MemberAssignment) > 0 {
		var a kmsg.ConsumerMemberAssignment
		if err := a.ReadFrom(r.MemberAssignment); err != nil {
			return nil, badRequest(fmt.Sprintf("cannot decode the assignment of group %q for member %s: %v", name, m.Member, err))
		}
		for _, at := range a.Topics {
			for _, id := range at.Partitions {
				out = append(out, stream.Partition{Topic: at.Topic, ID: int(id)})
			}
		}
	}
	slices.SortFunc(out, stream.Partition.Compare)
	// With cooperative rebalancing (KIP-429), a member that lost a partition must rejoin. That triggers the second
	// rebalance, which gives the partition to its new owner.
	j.mustRejoin = j.protocol == group.CooperativeSticky.Name() && slices.ContainsFunc(j.owned, func(p stream.Partition) bool { return !slices.Contains(out, p) })
	j.members = nil
	t.mu.Lock()
	t.members[key] = j
	t.mu.Unlock()
	return out, nil
}

// computeAssignment runs the assignor on behalf of the group leader.
func (t *transport) computeAssignment(ctx context.Context, j *memberState) ([]kmsg.SyncGroupRequestGroupAssignment, error) {
	assignor, err := group.AssignorByName(j.protocol)
	if err != nil {
		return nil, badRequest(err.Error())
	}
	var names []string
	for _, m := range j.members {
		names = append(names, m.Topics...)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	counts, err := retry(ctx, t, func(ctx context.Context) (map[string]int, error) { return t.partitionCounts(ctx, names) })
	if err != nil {
		return nil, err
	}
	j.counts = counts
	plan := assignor.Assign(j.members, counts)
	if assignor == group.CooperativeSticky {
		withholdOwned(plan, j.members)
	}
	var out []kmsg.SyncGroupRequestGroupAssignment
	for _, m := range j.members {
		a := kmsg.NewConsumerMemberAssignment()
		for name, ids := range byTopic(plan[m.Member]) {
			at := kmsg.NewConsumerMemberAssignmentTopic()
			at.Topic, at.Partitions = name, ids
			a.Topics = append(a.Topics, at)
		}
		g := kmsg.NewSyncGroupRequestGroupAssignment()
		g.MemberID, g.MemberAssignment = m.Member, a.AppendTo(nil)
		out = append(out, g)
	}
	return out, nil
}

// partitionCounts returns the number of partitions of each topic. Other members may subscribe to anything, so a topic
// that does not exist or that this client may not describe has 0, and does not keep the rest from being assigned.
func (t *transport) partitionCounts(ctx context.Context, names []string) (map[string]int, error) {
	counts := map[string]int{}
	q := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		counts[name] = 0
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	r, err := q.RequestWith(ctx, interruptibleClient{t.c})
	if err != nil {
		return nil, asOutage(ctx, convertError(err))
	}
	for _, d := range r.Topics {
		err := convertError(kerr.ErrorForCode(d.ErrorCode))
		if e, ok := errors.AsType[*failure.Error](err); ok && e.Retriable() {
			return nil, err
		}
		if err == nil && d.Topic != nil {
			counts[*d.Topic] = len(d.Partitions)
		}
	}
	return counts, nil
}

// withholdOwned removes from a new assignment the partitions that their previous owner has not revoked yet, as
// cooperative rebalancing requires.
func withholdOwned(plan map[string][]stream.Partition, members []group.Subscriber) {
	owner := map[stream.Partition]string{}
	for _, m := range members {
		for _, p := range m.Owned {
			owner[p] = m.Member
		}
	}
	for id, ps := range plan {
		plan[id] = slices.DeleteFunc(ps, func(p stream.Partition) bool { return owner[p] != "" && owner[p] != id })
	}
}

func (t *transport) Heartbeat(ctx context.Context, name string, m stream.Membership) error {
	key := memberKey{name, m.Member}
	t.mu.Lock()
	j := t.members[key]
	t.mu.Unlock()
	if j.mustRejoin {
		return &failure.Error{Code: failure.Rejoin, Message: "the member must rejoin so that its revoked partitions can be reassigned"}
	}
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.MemberID, req.Generation = name, m.Member, m.Generation
	if m.Instance != "" {
		req.InstanceID = new(m.Instance)
	}
	r, err := req.RequestWith(ctx, interruptibleClient{t.memberClient(name, m.Member)})
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedInstanceID) {
		t.ReleaseMember(name, m.Member)
	}
	if err == nil && t.partitionsChanged(ctx, j.counts) {
		return &failure.Error{Code: failure.Rejoin, Message: "the partition count of a subscribed topic has changed"}
	}
	return asOutage(ctx, convertError(err))
}

// partitionsChanged reports whether a topic has been created or has a partition count that differs from counts. In the
// classic protocol the group's leader has to watch for that; the coordinator does not. A deleted topic is no change, so
// that its readers stay assigned and notice if it is recreated.
func (t *transport) partitionsChanged(ctx context.Context, counts map[string]int) bool {
	if len(counts) == 0 {
		return false
	}
	// This lookup runs with every heartbeat, so a short timeout keeps it from delaying the next one.
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	names := slices.Collect(maps.Keys(counts))
	now, err := t.partitionCounts(ctx, names)
	return err == nil && slices.ContainsFunc(names, func(name string) bool { return now[name] > 0 && now[name] != counts[name] })
}

func (t *transport) Leave(ctx context.Context, name string, m stream.Membership) error {
	defer t.ReleaseMember(name, m.Member)
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = name, m.Member
	lm := kmsg.NewLeaveGroupRequestMember()
	lm.MemberID = m.Member
	req.Members = append(req.Members, lm)
	r, err := req.RequestWith(ctx, interruptibleClient{t.c})
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err == nil && len(r.Members) > 0 {
		err = kerr.ErrorForCode(r.Members[0].ErrorCode)
	}
	return asOutage(ctx, convertError(err))
}

func (t *transport) Groups(ctx context.Context) ([]string, error) {
	all, err := t.listGroups(ctx)
	if err != nil {
		return nil, err
	}
	return all.Groups(), nil
}

func (t *transport) DeleteGroup(ctx context.Context, name string) error {
	if err := commitguard.ForBrokers(t.opt.Brokers).Check(); err != nil {
		return err
	}
	_, err := retry(ctx, t, func(ctx context.Context) (kadm.DeleteGroupResponse, error) {
		r, err := t.admin.DeleteGroup(ctx, name)
		return r, withDetail(cmp.Or(err, r.Err), fmt.Sprintf("group %q", name))
	})
	return err
}

var _ stream.Transport = (*transport)(nil)
