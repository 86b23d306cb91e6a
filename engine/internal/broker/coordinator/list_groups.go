package coordinator

import (
	"cmp"
	"maps"
	"slices"

	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
)

// Coordinated describes the groups that this broker coordinates, in name order and up to the given limit, and also
// reports their total number. It omits groups that move to another coordinator during the call.
func (s *Coordinator) Coordinated(limit int, done func(groups []GroupDescription, all int)) {
	s.shards.listNames(func(names []string, _ error) {
		first := names[:min(limit, len(names))]
		schedule.Gather(first, s.shards.describe, func(found []GroupDescription, errs []error) {
			var groups []GroupDescription
			for i, d := range found {
				if errs[i] == nil {
					groups = append(groups, d)
				}
			}
			done(groups, len(names))
		})
	})
}

// GroupsReady returns an error if this broker cannot list all of its groups, because a partition of GroupsTopic is
// still starting or is corrupt, or if a partition has no live leader, so that no broker lists its groups.
//
// Errors: NotLeader, Unavailable, Damaged (corrupt log).
func (s *Coordinator) GroupsReady() error {
	image := s.host.Image()
	t := image.Topic(GroupsTopic)
	if t == nil {
		return nil
	}
	for i := range t.Partitions {
		p := Partition{Topic: GroupsTopic, ID: i}
		if leader := t.Partitions[i].Leader; len(s.host.Members()) > 1 && leader != s.cfg.ID {
			if !s.host.Alive(leader) {
				return fault.Unavailable("some groups have no coordinator, because %s has no running leader; try again", p)
			}
			continue
		}
		if _, err := s.node.PartitionState(p); err != nil {
			return s.host.Fail(err)
		}
		if err := s.shards.loadError(p); err != nil {
			return err
		}
	}
	return nil
}

// ListGroups returns the sorted names of the groups that this broker coordinates.
//
// Errors: NotLeader, NotCoordinator, Unavailable or Damaged (corrupt log) if the list would be incomplete.
func (s *Coordinator) ListGroups(done func([]string, error)) {
	s.shards.listNames(done)
}

// Groups returns the sorted names of the groups on all brokers. With an error, it returns those
// that it could list.
//
// Errors: those of ListGroups, on any broker.
func (s *Coordinator) Groups(done func([]string, error)) {
	brokers := slices.DeleteFunc(slices.Clone(s.host.Members()), func(id BrokerID) bool {
		return id != s.cfg.ID && !s.host.Alive(id)
	})
	schedule.Gather(brokers, s.listGroupsOf, func(lists [][]string, errs []error) {
		done(slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...)))), cmp.Or(errs...))
	})
}

func (s *Coordinator) listGroupsOf(broker BrokerID, done func([]string, error)) {
	if broker == s.cfg.ID {
		s.shards.listNames(done)
		return
	}

	request := func(id uint64) Message { return GroupsRequest{ID: id} }
	s.host.Call(0, broker, request, func(m Message, err error) {
		r, _ := m.(GroupsResponse)
		done(r.Names, cmp.Or(err, fault.From(r.Code, r.Err)))
	})
}

// listNames returns the sorted names of the groups that this broker coordinates. It omits the group whose name is "",
// which old Kafka clients use. An error means that the list is incomplete.
func (c *shardSet) listNames(done func([]string, error)) {
	collect(c, func(sh *shard) []string {
		return slices.DeleteFunc(slices.Collect(maps.Keys(sh.groups)), func(name string) bool { return name == "" })
	}, func(names []string, err error) {
		slices.Sort(names)
		done(names, err)
	})
}
