package group_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/group"
)

// rights lists the topics that each user may describe.
type rights map[string][]string

// patternAs subscribes a member to every topic that a user may describe.
func (r rights) patternAs(user string) func(*group.ConsumerHeartbeat) {
	return func(q *group.ConsumerHeartbeat) {
		q.Topics, q.Pattern = nil, new(".*")
		q.Access.Principal = user
		q.Access.Visible = func(topic string) bool { return slices.Contains(r[user], topic) }
	}
}

func (p *consumerClient) ownedTopics() (names []string) {
	for _, partition := range p.owned {
		names = append(names, partition.Topic)
	}
	return slices.Compact(names)
}

func TestPatternFollowsEachMembersAccess(t *testing.T) {
	w := newConsumers(t, counts{"a": 2, "b": 2, "secret": 2})
	may := rights{"ann": {"a"}, "bob": {"b"}}
	ann, bob := w.join("ann", may.patternAs("ann")), w.join("bob", may.patternAs("bob"))
	w.stabilize()
	assert.Equal(t, []string{"a"}, ann.ownedTopics())
	assert.Equal(t, []string{"b"}, bob.ownedTopics())

	epoch := w.g.Epoch()
	w.heartbeatAll()
	assert.Equal(t, epoch, w.g.Epoch(), "different rights cause no further rebalance")

	may["ann"], may["bob"] = []string{"secret"}, []string{"a", "b"}
	w.topics = new(maps.Clone(*w.topics)) // an ACL change is a new version of the metadata
	w.stabilize()
	assert.Equal(t, []string{"secret"}, ann.ownedTopics())
	assert.Equal(t, []string{"a", "b"}, bob.ownedTopics())
}

func TestStaticMemberReturnsAsAnotherUser(t *testing.T) {
	w := newConsumers(t, counts{"a": 1, "secret": 1})
	may := rights{"root": {"a", "secret"}, "ann": {"a"}}
	static := func(user string) func(*group.ConsumerHeartbeat) {
		return func(q *group.ConsumerHeartbeat) { may.patternAs(user)(q); q.Instance = "i" }
	}
	require.Len(t, w.join("first", static("root")).owned, 2)
	_, err := w.g.Heartbeat(w.now, w.topics, group.ConsumerHeartbeat{Member: "first", Instance: "i", Epoch: group.Away})
	require.NoError(t, err)
	delete(w.peers, "first")

	assert.Equal(t, []string{"a"}, w.join("second", static("ann")).ownedTopics())
}

// A new coordinator does not know the members' rights until they send a heartbeat.
func TestPatternAfterCoordinatorFailover(t *testing.T) {
	for name, may := range map[string]rights{
		"different rights": {"ann": {"a"}, "bob": {"a", "b", "c", "d"}},
		"equal rights":     {"ann": {"a", "b", "c", "d"}, "bob": {"a", "b", "c", "d"}},
	} {
		for _, order := range [][]string{{"ann", "bob"}, {"bob", "ann"}} {
			t.Run(name+", "+order[0]+" first", func(t *testing.T) {
				w := newConsumers(t, counts{"a": 1, "b": 1, "c": 1, "d": 1, "secret": 1})
				w.join("ann", may.patternAs("ann"))
				w.join("bob", may.patternAs("bob"))
				w.stabilize()
				before, epoch := w.g.Members(), w.g.Epoch()

				w.restart([][]byte{w.g.Snapshot()})
				assert.Equal(t, before, w.g.Members())
				for _, id := range order {
					w.heartbeat(w.peers[id])
					assert.Equal(t, before, w.g.Members())
				}
				assert.Equal(t, epoch, w.g.Epoch())
				assert.False(t, w.g.Reads("secret"))
			})
		}
	}
}

func TestRightsChangeDuringCoordinatorFailover(t *testing.T) {
	w := newConsumers(t, counts{"a": 1, "b": 1})
	may := rights{"ann": {"a"}}
	ann := w.join("ann", may.patternAs("ann"))

	w.restart([][]byte{w.g.Snapshot()})
	assert.True(t, w.g.Reads("b"), "its offsets are kept while the member may subscribe to it")
	may["ann"] = []string{"b"}
	w.stabilize()
	assert.Equal(t, []string{"b"}, ann.ownedTopics())
}
