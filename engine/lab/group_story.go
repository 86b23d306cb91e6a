package lab

import (
	"maps"
	"slices"
	"time"

	"logbook/engine/group"
)

// GroupStory simulates a consumer group that subscribes to the topic "flights". Members behave like real clients: they
// rejoin during a rebalance. No time passes, so no session expires.
type GroupStory struct {
	group    *group.Group
	assignor group.Assignor
	members  map[string]bool
	trigger  string // the event that triggered the current rebalance
	history  []Generation
}

// PlayGroup starts a simulation of a consumer group that has no members yet. Its topic has the given number of
// partitions.
func PlayGroup(partitions int, assignor group.Assignor) *GroupStory {
	return &GroupStory{
		group:    group.New("dashboards", map[string]int{"flights": partitions}),
		assignor: assignor,
		members:  map[string]bool{},
	}
}

// Join adds members one at a time, completing a rebalance after each.
func (s *GroupStory) Join(names ...string) {
	for _, name := range names {
		s.members[name] = true
		s.trigger = name + " joins"
		s.sendJoin(name)
		s.completeRebalance()
	}
}

// Leave removes a member and completes the rebalance.
func (s *GroupStory) Leave(name string) {
	delete(s.members, name)
	s.trigger = name + " leaves"
	s.sendIgnoringError(group.Request{Kind: group.Leave, Member: name, Generation: s.group.Generation()})
	s.completeRebalance()
}

// Commit sends a member's offset commit, tagged with the given generation, and returns the coordinator's error.
func (s *GroupStory) Commit(name string, generation int32, partition int, offset int64) error {
	offsets := map[group.Partition]int64{{Topic: "flights", ID: partition}: offset}
	return s.sendRequest(group.Request{Kind: group.Commit, Member: name, Generation: generation, Offsets: offsets})
}

// Show draws which member had which partitions in each generation.
func (s *GroupStory) Show() { ShowGenerations(s.history) }

func (s *GroupStory) sendJoin(name string) {
	r := group.Request{
		Kind: group.Join, NewMember: name, Topics: []string{"flights"}, Assignor: s.assignor.Name(),
		SessionTimeout: 10 * time.Second, RebalanceTimeout: 5 * time.Second, Owned: s.group.Assignment()[name],
	}
	if _, member := s.group.Assignment()[name]; member {
		r.Member = name
	}
	s.sendIgnoringError(r)
}

// completeRebalance sends Join and Sync requests for the members until no rebalance is in progress.
func (s *GroupStory) completeRebalance() {
	for range 10 {
		if s.group.State() == group.Preparing {
			for _, name := range slices.Sorted(maps.Keys(s.members)) {
				if s.group.State() == group.Preparing {
					s.sendJoin(name)
				}
			}
		}
		for _, name := range slices.Sorted(maps.Keys(s.members)) {
			if s.group.State() != group.Preparing {
				s.sendIgnoringError(group.Request{Kind: group.Sync, Member: name, Generation: s.group.Generation()})
			}
		}
		if s.group.State() != group.Preparing {
			return
		}
		s.trigger = "revoked partitions are assigned"
	}
}

// sendIgnoringError sends a request and discards its error, for callers that check the group's state afterwards.
func (s *GroupStory) sendIgnoringError(r group.Request) { _ = s.sendRequest(r) }

// sendRequest applies r to the group, records any new generation, and returns the response's error.
func (s *GroupStory) sendRequest(r group.Request) error {
	before := s.group.Generation()
	var err error
	for _, reply := range s.group.Step(time.Unix(0, 0), r).Replies {
		if reply.Err != nil {
			err = reply.Err
		}
	}
	if s.group.Generation() != before {
		s.history = append(s.history, Generation{Number: s.group.Generation(), What: s.trigger, Owners: s.group.Assignment()})
	}
	return err
}
