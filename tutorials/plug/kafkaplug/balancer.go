package kafkaplug

import (
	"cmp"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/group"
)

// balancer adapts the answer to franz-go, which calls it in the group's leader between JoinGroup and SyncGroup.
type balancer struct {
	kgo.GroupBalancer // decodes assignments
	group             *consumerGroup
	member            string
}

func (balancer) ProtocolName() string { return "yours" }

// JoinGroupMetadata sends the member's name with its subscription, because member ids are random.
func (b balancer) JoinGroupMetadata(topics []string, _ map[string][]int32, _ int32) []byte {
	return (&kmsg.ConsumerMemberMetadata{Topics: topics, UserData: []byte(b.member)}).AppendTo(nil)
}

func (b balancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	joined, err := kgo.NewConsumerBalancer(b, members)
	if err != nil {
		return nil, nil, err
	}
	return joined, joined.MemberTopics(), nil
}

func (b balancer) Balance(joined *kgo.ConsumerBalancer, _ map[string]int32) kgo.IntoSyncAssignment {
	var members []group.Subscriber
	byName := map[string]*kmsg.JoinGroupResponseMember{}
	joined.EachMember(func(m *kmsg.JoinGroupResponseMember, meta *kmsg.ConsumerMemberMetadata) {
		members = append(members, group.Subscriber{Member: string(meta.UserData), Topics: meta.Topics})
		byName[string(meta.UserData)] = m
	})
	slices.SortFunc(members, func(a, b group.Subscriber) int { return cmp.Compare(a.Member, b.Member) })
	plan := joined.NewPlan()
	if len(members) < len(subscribers) {
		return plan // nothing is written until all have joined
	}

	// A broken answer exits the goroutine that calls it, and franz-go needs this one to shut down.
	var owners map[string][]group.Partition
	var call sync.WaitGroup
	call.Go(func() { owners = callAssignor(b.group.name, b.group.assign, members) })
	call.Wait()
	if owners == nil {
		b.group.abort()
	}
	for member, partitions := range owners {
		for _, p := range partitions {
			plan.AddPartition(byName[member], p.Topic, int32(p.ID))
		}
	}
	return plan
}
