package coordinator

import (
	"maps"
	"slices"

	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/replica"
)

// Coordinated describes the groups that this broker coordinates, in name order and up to the given limit, and also
// reports their total number. It omits groups that move to another coordinator during the call.
func (s *Coordinator) Coordinated(limit int, done func(groups []GroupDescription, all int)) {
	s.shards.listNames(func(names []string, _ error) {
		all := len(names)
		names = names[:min(limit, all)]
		if len(names) == 0 {
			done(nil, all)
			return
		}
		found := make([]*GroupDescription, len(names))
		latch := schedule.NewLatch(len(names))
		for i, name := range names {
			s.shards.describe(name, func(d GroupDescription, err error) {
				if err == nil {
					found[i] = &d
				}
				latch.CountDown(func() {
					var groups []GroupDescription
					for _, d := range found {
						if d != nil {
							groups = append(groups, *d)
						}
					}
					done(groups, all)
				})
			})
		}
	})
}

// GroupsReady returns an error if this broker cannot list all of its groups, because a partition of GroupsTopic is
// still starting or is corrupt, or if a partition has no leader, so that no broker lists its groups.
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
			if leader == replica.None {
				return fault.Unavailable("some groups have no coordinator, because %s has no leader; try again", p)
			}
			continue
		}
		if _, err := s.node.Look(p); err != nil {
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

// Groups returns the sorted names of the groups on all reachable brokers.
func (s *Coordinator) Groups(done func([]string)) {
	brokers := s.unfencedBrokers()
	lists := make([][]string, len(brokers))
	latch := schedule.NewLatch(len(lists))
	finish := func() { done(slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))) }
	for i, id := range brokers {
		if id == s.cfg.ID {
			s.shards.listNames(func(names []string, _ error) { lists[i] = names; latch.CountDown(finish) })
			continue
		}
		s.host.Call(0, id, func(call uint64) Message { return GroupsRequest{ID: call} }, func(m Message, _ error) {
			if r, ok := m.(GroupsResponse); ok {
				lists[i] = r.Names
			}
			latch.CountDown(finish)
		})
	}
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
