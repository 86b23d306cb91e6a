package stage

import (
	"fmt"
	"maps"
	"os"
	"slices"

	"logbook/engine/replica"
	"logbook/engine/service"
)

// warn explains a result that is correct but easy to misread. It prints each message once, since callers often poll.
func (s *Stage) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !s.warned[text] {
		s.warned[text] = true
		s.onWarning(text)
	}
}

func printWarning(text string) { fmt.Fprintln(os.Stderr, "stage:", text) }

// checkPartition warns if p has never existed. The condition of Until may wait for a partition to be created, so
// there the check is left to the end of the wait.
func (s *Stage) checkPartition(p Partition) {
	problem := s.describeUnknown(p)
	switch {
	case problem == "":
	case !s.polling:
		s.warn("%s", problem)
	case !slices.Contains(s.awaited, p):
		s.awaited = append(s.awaited, p)
	}
}

// warnIfNoBroker is for queries that only compare a broker's ID.
func (s *Stage) warnIfNoBroker(id BrokerID) {
	if !s.polling && (id < 1 || int(id) > len(s.brokers)) {
		s.warn("there is no broker %d; the ids are 1 to %d", id, len(s.brokers))
	}
}

// warnIfUnknown is for requests, which may name a partition that does not exist in order to see them fail or retry.
func (s *Stage) warnIfUnknown(p Partition) {
	if problem := s.describeUnknown(p); problem != "" {
		s.warn("%s", problem)
	}
}

// describeUnknown says what is wrong with p, or returns "" if p exists or has existed. The brokers create internal
// topics on first use, so those always count as existing.
func (s *Stage) describeUnknown(p Partition) string {
	known := func() bool { return p.ID >= 0 && p.ID < s.partitionCounts[p.Topic] }
	if known() || service.IsInternal(p.Topic) {
		return ""
	}
	s.rememberTopics()
	switch count := s.partitionCounts[p.Topic]; {
	case known():
		return ""
	case count > 0:
		return fmt.Sprintf("%v does not exist; the partitions of topic %q are 0 to %d", p, p.Topic, count-1)
	}
	return fmt.Sprintf("%v does not exist; the topics are %q (see CreateTopic)", p, slices.Sorted(maps.Keys(s.partitionCounts)))
}

// rememberTopics records the topics that any broker knows of, so that they are still known after Wipe.
func (s *Stage) rememberTopics() {
	for _, b := range s.brokers {
		image := b.service.Image()
		for _, name := range image.Topics() {
			if !service.IsInternal(name) {
				s.partitionCounts[name] = max(s.partitionCounts[name], len(image.Topic(name).Partitions))
			}
		}
	}
}

// partitions returns the partitions of a topic, or none if it has never existed.
func (s *Stage) partitions(topic string) (all []Partition) {
	s.rememberTopics()
	for id := range s.partitionCounts[topic] {
		all = append(all, Partition{Topic: topic, ID: id})
	}
	return all
}

// checkReplica checks the arguments of a method that inspects one replica, and returns its broker.
func (s *Stage) checkReplica(id BrokerID, p Partition) *broker {
	b := s.broker(id)
	s.checkPartition(p)
	if s.polling {
		return b
	}
	if a, ok := s.newestAssignment(p); ok && !slices.Contains(a.Replicas, id) {
		s.warn("broker %d has no replica of %v; the replicas are on brokers %v", id, p, a.Replicas)
	}
	return b
}

// newestAssignment returns the latest leader and ISR of p that any broker, running or not, has heard of.
func (s *Stage) newestAssignment(p Partition) (newest replica.Assignment, found bool) {
	for _, b := range s.brokers {
		if a, ok := b.service.Image().Assignment(p); ok && (!found || a.Version > newest.Version) {
			newest, found = a, true
		}
	}
	return newest, found
}
