package group

import (
	"slices"
	"sync"
)

// topicMatcher matches subscriptions against the existing topics. It caches what each pattern
// matches, because most members of a group have the same pattern and principal.
type topicMatcher struct {
	topics  Topics
	names   func() []string
	matched map[string][]string // by pattern
	visible map[patternOf][]string
	counts  map[string]int // partition counts of the topics that subscription has returned
}

type patternOf struct{ pattern, principal string }

func newTopicMatcher(topics Topics) *topicMatcher {
	return &topicMatcher{
		topics: topics, names: sync.OnceValue(topics.Names), counts: map[string]int{},
		matched: map[string][]string{}, visible: map[patternOf][]string{},
	}
}

// subscription returns the sorted topics that a member subscribes to, by name or by pattern. The
// caller must not modify the slice.
func (t *topicMatcher) subscription(m *consumerMember) []string {
	named := t.existing(m.knownTopics())
	if m.matches == nil || m.isAccessUnknown() {
		return named
	}

	matched := t.matchPattern(m)
	if len(named) == 0 {
		return matched
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(named, matched))))
}

// matchPattern returns the topics that match a member's pattern and that it may see.
func (t *topicMatcher) matchPattern(m *consumerMember) []string {
	key := patternOf{m.pattern, m.access.Principal}
	if visible, cached := t.visible[key]; cached {
		return visible
	}

	names, cached := t.matched[m.pattern]
	if !cached {
		names = keep(t.names(), m.matches.MatchString)
		slices.Sort(names)
		t.matched[m.pattern] = names
	}
	if m.access.Visible != nil {
		names = keep(names, m.access.Visible)
	}
	t.visible[key] = t.existing(names)
	return t.visible[key]
}

// existing returns those of the named topics that exist, and notes their partition counts.
func (t *topicMatcher) existing(names []string) (out []string) {
	for _, name := range names {
		if n := t.topics.Count(name); n > 0 {
			out = append(out, name)
			t.counts[name] = n
		}
	}
	return out
}

// isAccessUnknown reports whether a member has a pattern, but has not sent a heartbeat to this
// coordinator yet.
func (m *consumerMember) isAccessUnknown() bool { return m.matches != nil && m.access == nil }

// knownTopics returns the sorted topics that a member subscribes to by name. While its access is
// unknown, they include those that its pattern has already given it, so that it keeps them.
func (m *consumerMember) knownTopics() []string {
	if !m.isAccessUnknown() {
		return m.topics
	}

	var held []string
	for _, p := range slices.Concat(m.assigned, m.revoking) {
		held = append(held, p.Topic)
	}
	held = keep(slices.Compact(held), m.matches.MatchString)
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.topics, held))))
}

func keep(names []string, wanted func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !wanted(name) })
}
