package service

import (
	"maps"
	"slices"

	"logbook/engine/group"
)

// DeleteTopicOffsets deletes a group's committed offsets in one topic.
//
// It fails with BadRequest if the group has no offsets in the topic, or has members that may be consuming it. Other
// errors: NotCoordinator, Unavailable.
func (s *Service) DeleteTopicOffsets(name, topic string, done func(error)) {
	s.groups.Committed(name, 0, func(committed map[Partition]int64, err error) {
		partitions := slices.DeleteFunc(slices.SortedFunc(maps.Keys(committed), Partition.Compare), func(p Partition) bool { return p.Topic != topic })
		if err == nil && len(partitions) == 0 {
			err = badRequest("group %q has no committed offsets in topic %q", name, topic)
		}
		if err != nil {
			done(err)
			return
		}
		s.DeleteOffsets(name, partitions, done)
	})
}

// DeleteOffsets is like DeleteTopicOffsets for one or more partitions of one topic.
func (s *Service) DeleteOffsets(name string, partitions []Partition, done func(error)) {
	isSubscribed := func([]group.ClassicMember, string) bool { return true }
	s.groups.DeleteOffsets(name, partitions, isSubscribed, func(results map[Partition]error, err error) {
		if err == nil && results[partitions[0]] != nil {
			err = badRequest("group %q has members; stop them before deleting its offsets", name)
		}
		done(err)
	})
}
