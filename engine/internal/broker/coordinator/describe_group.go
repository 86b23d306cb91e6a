package coordinator

import (
	"maps"
	"slices"

	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/fault"
)

// GroupDescription is a snapshot of a group's members and offsets.
type GroupDescription struct {
	Name       string        `json:"name"`
	State      group.State   `json:"state"`
	Generation int32         `json:"generation"`
	Members    []GroupMember `json:"members"` // sorted by ID
	Offsets    []GroupOffset `json:"offsets"` // sorted by partition
	// Uncommitted lists the partitions of the group's topics that have no committed offset. Their Offset is -1.
	Uncommitted []GroupOffset `json:"uncommitted,omitempty"`
}

// GroupMember is a member and its partitions.
type GroupMember struct {
	ID         string      `json:"id"`
	Partitions []Partition `json:"partitions"`
}

// GroupOffset is a group's committed offset and lag in one partition.
type GroupOffset struct {
	Partition     Partition `json:"of"`
	Offset        int64     `json:"offset"`
	HighWatermark int64     `json:"high_watermark"` // -1 if unknown
	Lag           int64     `json:"lag"`            // -1 if unknown
}

// describe describes a group that this broker coordinates.
func (c *shardSet) describe(name string, done func(GroupDescription, error)) {
	c.withGroupShard(name, func(sh *shard, err error) {
		if err != nil {
			done(GroupDescription{}, err)
			return
		}
		d := GroupDescription{Name: name, State: group.Empty}
		h := sh.groups[name]
		if h == nil {
			done(d, nil)
			return
		}
		d.State, d.Generation, d.Members = h.currentMembership()
		committed := h.liveOffsets()
		for _, p := range slices.SortedFunc(maps.Keys(committed), Partition.Compare) {
			d.Offsets = append(d.Offsets, GroupOffset{Partition: p, Offset: committed[p].Offset, HighWatermark: -1, Lag: -1})
		}
		d.Uncommitted = c.s.listUncommitted(d)
		c.s.addLag(d, done)
	})
}

func (s *Coordinator) listUncommitted(d GroupDescription) (out []GroupOffset) {
	committed, topics := map[Partition]bool{}, map[string]bool{}
	for _, o := range d.Offsets {
		committed[o.Partition], topics[o.Partition.Topic] = true, true
	}
	for _, m := range d.Members {
		for _, p := range m.Partitions {
			topics[p.Topic] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		t := s.host.Image().Topic(name)
		for id := 0; t != nil && id < len(t.Partitions); id++ {
			if p := (Partition{Topic: name, ID: id}); !committed[p] {
				out = append(out, GroupOffset{Partition: p, Offset: -1, HighWatermark: -1, Lag: -1})
			}
		}
	}
	return out
}

// currentMembership returns the group's state, generation and members in whichever protocol is in use.
func (h *hostedGroup) currentMembership() (state group.State, generation int32, members []GroupMember) {
	switch {
	case !h.share.Idle():
		for _, m := range h.share.Members() {
			members = append(members, GroupMember{ID: m.ID, Partitions: m.Assigned})
		}
		return h.share.State(), h.share.Epoch(), members
	case !h.consumer.Idle():
		for _, m := range h.consumer.Members() {
			members = append(members, GroupMember{ID: m.ID, Partitions: m.Assigned})
		}
		return h.consumer.State(), h.consumer.Epoch(), members
	case !h.classic.Idle():
		for _, m := range h.classic.Members() {
			members = append(members, GroupMember{ID: m.ID, Partitions: group.ParseAssignment(m.Assignment)})
		}
		return h.classic.State(), h.classic.Generation(), members
	}
	own := h.nativeMembers()
	for _, id := range slices.Sorted(maps.Keys(own)) {
		members = append(members, GroupMember{ID: id, Partitions: own[id]})
	}
	return h.machine.State(), h.machine.Generation(), members
}

// lag returns the distance from a committed offset to the high watermark. If the offset is out of range, it measures
// from the log start offset instead.
func lag(offset int64, r Progress) int64 {
	if offset < r.LogStartOffset || offset > r.LogEndOffset {
		offset = r.LogStartOffset
	}
	return max(0, r.HighWatermark-offset)
}

// addLag fills in the high watermark and lag of each partition by asking its leader.
func (s *Coordinator) addLag(d GroupDescription, done func(GroupDescription, error)) {
	var ps []Partition
	all := slices.Concat(d.Offsets, d.Uncommitted)
	for _, o := range all {
		ps = append(ps, o.Partition)
	}
	s.host.LeadersProgress(ps, func(reports []Progress) {
		for i, r := range reports {
			if o := &all[i]; r.HighWatermark >= 0 {
				o.HighWatermark, o.Lag = r.HighWatermark, lag(o.Offset, r)
			}
		}
		copy(d.Offsets, all)
		copy(d.Uncommitted, all[len(d.Offsets):])
		done(d, nil)
	})
}

// DescribeGroup describes a group, asking its coordinator.
//
// Errors: BadRequest, NotCoordinator, Unavailable.
func (s *Coordinator) DescribeGroup(name string, done func(GroupDescription, error)) {
	s.shards.describe(name, func(d GroupDescription, err error) {
		e := s.host.AsError(err)
		if e == nil || e.Code != failure.NotCoordinator || e.Leader == 0 || BrokerID(e.Leader) == s.cfg.ID {
			done(d, err)
			return
		}
		s.host.Call(0, BrokerID(e.Leader), func(id uint64) Message { return GroupRequest{id, name} }, func(m Message, err error) {
			r, _ := m.(GroupResponse)
			if err == nil {
				err = fault.From(r.Code, r.Err)
			}
			done(r.Group, err)
		})
	})
}
