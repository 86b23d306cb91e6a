package group

import (
	"maps"
	"slices"

	"logbook/engine/topic"
)

// Partition names a partition of a topic.
type Partition = topic.Partition

// Subscriber is a member as an assignor sees it.
type Subscriber struct {
	Member string
	Topics []string
	Owned  []Partition // the previous assignment, for sticky assignors
}

// Assignor distributes partitions over members. It must be deterministic, and must give each partition of a subscribed
// topic to exactly one subscriber. It must not assign any other partition.
type Assignor interface {
	Name() string
	// Assign receives the members sorted by id, and the partition count of each topic.
	Assign(members []Subscriber, counts map[string]int) map[string][]Partition
}

// The built-in assignors.
var (
	// RoundRobin assigns partition p of each topic to subscriber p mod n, where the n subscribers are sorted by member id.
	RoundRobin Assignor = roundRobin{}
	// Range gives each member a contiguous range of each topic's partitions.
	Range Assignor = rangeAssignor{}
	// CooperativeSticky balances the assignment while moving as few partitions as possible. A Group that uses it revokes
	// a moving partition in one rebalance and reassigns it in the next (KIP-429).
	CooperativeSticky Assignor = sticky{}
)

// AssignorByName returns the named built-in assignor. An empty name selects RoundRobin.
func AssignorByName(name string) (Assignor, error) {
	if name == "" {
		return RoundRobin, nil
	}
	for _, a := range []Assignor{RoundRobin, Range, CooperativeSticky} {
		if a.Name() == name {
			return a, nil
		}
	}
	return nil, &UnknownAssignorError{Name: name}
}

// subscriptions holds the set of topics that each member subscribes to. To save memory in large groups, a member
// reuses the previous member's set if their topics are the same.
type subscriptions struct {
	members []Subscriber
	topics  []map[string]bool // topics[i] is the set of topics that member i subscribes to
	all     []string          // the ids of all members; set only when every member subscribes to the same topics
}

func subscriptionsOf(members []Subscriber) subscriptions {
	s := subscriptions{members: members, topics: make([]map[string]bool, len(members))}
	same := true
	for i, m := range members {
		if i > 0 && slices.Equal(m.Topics, members[i-1].Topics) {
			s.topics[i] = s.topics[i-1]
			continue
		}
		same = same && i == 0
		s.topics[i] = make(map[string]bool, len(m.Topics))
		for _, topic := range m.Topics {
			s.topics[i][topic] = true
		}
	}
	if same {
		for _, m := range members {
			s.all = append(s.all, m.Member)
		}
	}
	return s
}

// subscribersOf returns the ids of a topic's subscribers, in order. The caller must not modify the slice.
func (s subscriptions) subscribersOf(topic string) []string {
	if s.all != nil && s.topics[0][topic] {
		return s.all
	}
	var out []string
	for i, m := range s.members {
		if s.topics[i][topic] {
			out = append(out, m.Member)
		}
	}
	return out
}

func sortedTopics(counts map[string]int) []string {
	return slices.Sorted(maps.Keys(counts))
}

type roundRobin struct{}

func (roundRobin) Name() string { return "roundrobin" }

func (roundRobin) Assign(members []Subscriber, counts map[string]int) map[string][]Partition {
	out, all := map[string][]Partition{}, subscriptionsOf(members)
	for _, topic := range sortedTopics(counts) {
		subs := all.subscribersOf(topic)
		for p := range counts[topic] {
			if len(subs) > 0 {
				m := subs[p%len(subs)]
				out[m] = append(out[m], Partition{Topic: topic, ID: p})
			}
		}
	}
	return out
}

type rangeAssignor struct{}

func (rangeAssignor) Name() string { return "range" }

func (rangeAssignor) Assign(members []Subscriber, counts map[string]int) map[string][]Partition {
	out, all := map[string][]Partition{}, subscriptionsOf(members)
	for _, topic := range sortedTopics(counts) {
		subs := all.subscribersOf(topic)
		next := 0
		for i, m := range subs {
			run := counts[topic] / len(subs)
			if i < counts[topic]%len(subs) {
				run++
			}
			for range run {
				out[m] = append(out[m], Partition{Topic: topic, ID: next})
				next++
			}
		}
	}
	return out
}

type sticky struct{}

func (sticky) Name() string { return "cooperative-sticky" }

func (sticky) Assign(members []Subscriber, counts map[string]int) map[string][]Partition {
	s := stickyState{subscriptions: subscriptionsOf(members), held: make([][]Partition, len(members))}
	taken := map[Partition]bool{}
	for i, m := range members { // first let each member keep the partitions that it already owns
		for _, p := range m.Owned {
			if !taken[p] && p.ID >= 0 && p.ID < counts[p.Topic] && s.topics[i][p.Topic] {
				taken[p] = true
				s.held[i] = append(s.held[i], p)
			}
		}
	}
	for _, topic := range sortedTopics(counts) { // give each unowned partition to the subscriber that has the fewest
		for id := range counts[topic] {
			if p := (Partition{Topic: topic, ID: id}); !taken[p] {
				s.assignToLeastLoaded(p)
			}
		}
	}
	for s.balanceOnce() {
	}
	out := map[string][]Partition{}
	for i, m := range members {
		if len(s.held[i]) > 0 {
			slices.SortFunc(s.held[i], Partition.Compare)
			out[m.Member] = s.held[i]
		}
	}
	return out
}

// stickyState is the sticky assignor's working assignment, indexed by member.
type stickyState struct {
	subscriptions
	held [][]Partition
}

func (s *stickyState) assignToLeastLoaded(p Partition) {
	to := -1
	for i, has := range s.held {
		if (to < 0 || len(has) < len(s.held[to])) && s.topics[i][p.Topic] {
			to = i
		}
	}
	if to >= 0 {
		s.held[to] = append(s.held[to], p)
	}
}

// balanceOnce moves one partition from its owner to a subscriber that owns at least two fewer partitions. It returns
// false if there is no such move. To minimize the number of moves, it tries the most and least loaded members first.
// Every move makes the assignment strictly more even, so repeated calls terminate.
func (s *stickyState) balanceOnce() bool {
	most, fewest := 0, 0
	for i, has := range s.held {
		if len(has) > len(s.held[most]) {
			most = i
		}
		if len(has) < len(s.held[fewest]) {
			fewest = i
		}
	}
	if len(s.held) == 0 || len(s.held[most])-len(s.held[fewest]) < 2 {
		return false
	}
	if last := len(s.held[most]) - 1; s.topics[fewest][s.held[most][last].Topic] {
		s.move(most, last, fewest)
		return true
	}
	// Subscriptions differ, so sort the members by load and search all pairs for a partition that can move.
	order := make([]int, len(s.held))
	for i := range order {
		order[i] = i
	}
	byLoad := func(a, b int) int { return len(s.held[a]) - len(s.held[b]) }
	takers := slices.SortedStableFunc(slices.Values(order), byLoad)
	givers := slices.SortedStableFunc(slices.Values(order), func(a, b int) int { return byLoad(b, a) })
	for _, from := range givers {
		seen := map[string]bool{}
		for i, v := range slices.Backward(s.held[from]) {
			topic := v.Topic
			if seen[topic] {
				continue
			}
			seen[topic] = true
			for _, to := range takers {
				if len(s.held[from])-len(s.held[to]) < 2 {
					break
				}
				if s.topics[to][topic] {
					s.move(from, i, to)
					return true
				}
			}
		}
	}
	return false
}

func (s *stickyState) move(from, i, to int) {
	p := s.held[from][i]
	s.held[from] = slices.Delete(s.held[from], i, i+1)
	s.held[to] = append(s.held[to], p)
}
