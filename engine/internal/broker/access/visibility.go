package access

import (
	"slices"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// Visibility filters responses, removing the topics for which the caller lacks Describe permission. Without it,
// describing a group would reveal the names and offsets of such topics. Its methods never modify their arguments.
type Visibility struct {
	policy *Policy
	caller Caller
}

// VisibleTo returns the filter for a caller.
func (p *Policy) VisibleTo(c Caller) Visibility { return Visibility{p, c} }

// Topic reports whether the caller may know that the topic exists.
func (v Visibility) Topic(name string) bool {
	return v.policy.Authorize(v.caller, metadata.Describe, metadata.TopicResource, name)
}

// KeepVisible returns the items whose topic the caller is allowed to see.
func KeepVisible[T any](v Visibility, items []T, topicOf func(T) string) []T {
	if !v.policy.EnforcesACLs() {
		return items
	}
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !v.Topic(topicOf(item)) })
}

// Topics returns the topic names that the caller is allowed to see.
func (v Visibility) Topics(names []string) []string {
	return KeepVisible(v, names, func(name string) string { return name })
}

// Partitions returns the partitions whose topic the caller is allowed to see.
func (v Visibility) Partitions(ps []topic.Partition) []topic.Partition {
	return KeepVisible(v, ps, func(p topic.Partition) string { return p.Topic })
}

// Group returns the description with only the offsets and assignments of visible topics.
func (v Visibility) Group(d coordinator.GroupDescription) coordinator.GroupDescription {
	topicOf := func(o coordinator.GroupOffset) string { return o.Partition.Topic }
	d.Offsets = KeepVisible(v, d.Offsets, topicOf)
	d.Uncommitted = KeepVisible(v, d.Uncommitted, topicOf)
	d.Members = slices.Clone(d.Members)
	for i, m := range d.Members {
		d.Members[i].Partitions = v.Partitions(m.Partitions)
	}
	return d
}
