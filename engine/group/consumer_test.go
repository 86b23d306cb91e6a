package group_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/testkit/testmode"
)

// counts maps topic names to partition counts. It implements group.Topics.
type counts map[string]int

func (c *counts) Names() []string        { return slices.Sorted(maps.Keys(*c)) }
func (c *counts) Count(topic string) int { return (*c)[topic] }

// consumerClient simulates a well-behaved KIP-848 client.
type consumerClient struct {
	beat       group.ConsumerHeartbeat
	owned      []group.Partition
	mustReport bool // the next heartbeat must include the owned partitions
}

// consumerHarness runs a KIP-848 group with simulated clients.
type consumerHarness struct {
	t      testing.TB
	g      *group.Consumer
	now    time.Time
	topics *counts
	peers  map[string]*consumerClient
}

func newConsumers(t testing.TB, topics counts) *consumerHarness {
	return &consumerHarness{
		t: t, g: group.NewConsumer(group.ConsumerOptions{}), now: time.Unix(1_000_000, 0), topics: &topics,
		peers: map[string]*consumerClient{},
	}
}

func (w *consumerHarness) join(id string, edit func(*group.ConsumerHeartbeat)) *consumerClient {
	p := &consumerClient{beat: group.ConsumerHeartbeat{Member: id, Patience: 30 * time.Second, Topics: []string{"t"}}}
	if edit != nil {
		edit(&p.beat)
	}
	w.peers[id] = p
	w.heartbeat(p)
	return p
}

// heartbeat sends a member's heartbeat and applies the response.
func (w *consumerHarness) heartbeat(p *consumerClient) group.ConsumerReply {
	q := p.beat
	if q.Epoch > 0 {
		q.Topics, q.Pattern, q.Assignor, q.Patience = nil, nil, nil, 0
		if p.mustReport {
			q.Owned = append([]group.Partition{}, p.owned...)
		}
	}
	p.mustReport = false
	r, err := w.g.Heartbeat(w.now, w.topics, q)
	require.NoError(w.t, err)
	p.beat.Epoch = r.Epoch
	if r.Assigned != nil {
		p.owned, p.mustReport = r.Assigned, true
	}
	w.check()
	return r
}

// check asserts that no partition has two owners.
func (w *consumerHarness) check() {
	held := map[group.Partition]string{}
	for _, m := range w.g.Members() {
		for _, p := range m.Assigned {
			if held[p] != "" {
				require.Fail(w.t, "two have a partition", "%v is held by %s and by %s", p, held[p], m.ID)
			}
			held[p] = m.ID
		}
	}
	owned := map[group.Partition]string{}
	for id, peer := range w.peers {
		for _, p := range peer.owned {
			if owned[p] != "" {
				require.Fail(w.t, "two read a partition", "%v is read by %s and by %s", p, owned[p], id)
			}
			owned[p] = id
		}
	}
}

// stabilize sends heartbeats until the group is stable.
func (w *consumerHarness) stabilize() {
	for range 20 {
		w.heartbeatAll()
		if w.g.State() == group.Stable {
			return
		}
	}
	require.Equal(w.t, group.Stable, w.g.State())
}

func (w *consumerHarness) heartbeatAll() {
	for _, id := range slices.Sorted(maps.Keys(w.peers)) {
		w.heartbeat(w.peers[id])
	}
}

func (w *consumerHarness) owned() map[string]int {
	out := map[string]int{}
	for id, p := range w.peers {
		out[id] = len(p.owned)
	}
	return out
}

// A second member receives half of the partitions only after the first member has revoked them.
func TestConsumerMembersShare(t *testing.T) {
	w := newConsumers(t, counts{"t": 6})
	a := w.join("a", nil)
	assert.Len(t, a.owned, 6)
	b := w.join("b", nil)
	assert.Empty(t, b.owned, "a still has everything")
	w.heartbeat(a)
	assert.Len(t, a.owned, 3, "a must revoke half")
	w.heartbeat(b)
	assert.Empty(t, b.owned, "a has not acknowledged the revocation")
	w.heartbeat(a)
	r := w.heartbeat(b)
	assert.Len(t, b.owned, 3)
	assert.Equal(t, 5*time.Second, r.Interval)
	w.stabilize()
	assert.Equal(t, a.beat.Epoch, b.beat.Epoch)

	// An offset commit is accepted only with a member epoch in which the member owned the partitions.
	assert.NoError(t, w.g.CheckEpoch("a", a.beat.Epoch))
	assert.ErrorIs(t, w.g.CheckEpoch("a", a.beat.Epoch-1), group.ErrStaleEpoch)
	assert.NoError(t, w.g.CheckEpoch("a", a.beat.Epoch-1, a.owned...), "it had them before")
	assert.ErrorIs(t, w.g.CheckEpoch("a", a.beat.Epoch-1, b.owned[0]), group.ErrStaleEpoch)
	assert.ErrorIs(t, w.g.CheckEpoch("b", b.beat.Epoch-1, b.owned...), group.ErrStaleEpoch, "it was given them since")
	assert.ErrorIs(t, w.g.CheckEpoch("z", 1), group.ErrUnknownMember)
	assert.ErrorIs(t, w.g.CheckEpoch("", -1), group.ErrUnknownMember)

	// A leaving member's partitions are reassigned immediately.
	_, err := w.g.Heartbeat(w.now, w.topics, group.ConsumerHeartbeat{Member: "a", Epoch: -1})
	require.NoError(t, err)
	delete(w.peers, "a")
	w.stabilize()
	assert.Equal(t, map[string]int{"b": 6}, w.owned())
	_, err = w.g.Heartbeat(w.now, w.topics, group.ConsumerHeartbeat{Member: "b", Epoch: -1})
	require.NoError(t, err)
	assert.Equal(t, group.Empty, w.g.State())
	assert.NoError(t, w.g.CheckEpoch("", -1))
}

// A member is removed if it misses its session or rebalance timeout.
func TestConsumerMembersExpire(t *testing.T) {
	w := newConsumers(t, counts{"t": 4})
	w.join("a", nil)
	b := w.join("b", nil)
	w.heartbeat(w.peers["a"]) // member a is told to revoke two partitions, and never acknowledges
	delete(w.peers, "a")
	assert.Equal(t, w.now.Add(30*time.Second), w.g.Next())
	w.now = w.now.Add(29 * time.Second)
	w.g.Tick(w.now, w.topics)
	w.heartbeat(b)
	assert.Empty(t, b.owned, "a holds its partitions until the rebalance timeout")
	w.now = w.now.Add(time.Second)
	w.g.Tick(w.now, w.topics)
	w.stabilize()
	assert.Equal(t, map[string]int{"b": 4}, w.owned())
	w.now = w.now.Add(45 * time.Second)
	w.g.Tick(w.now, w.topics)
	assert.True(t, w.g.Idle())
	_, err := w.g.Heartbeat(w.now, w.topics, group.ConsumerHeartbeat{Member: "b", Epoch: b.beat.Epoch})
	assert.ErrorIs(t, err, group.ErrUnknownMember)
}

// A heartbeat with a stale member epoch is fenced. The exception is the member's previous epoch, because the response
// with the new epoch may have been lost.
func TestConsumerEpochsFence(t *testing.T) {
	w := newConsumers(t, counts{"t": 4})
	a := w.join("a", nil)
	before := a.beat.Epoch
	w.join("b", nil)
	w.stabilize()
	after := a.beat.Epoch
	require.Greater(t, after, before)
	try := func(q group.ConsumerHeartbeat) error {
		_, err := w.g.Heartbeat(w.now, w.topics, q)
		return err
	}
	assert.NoError(t, try(group.ConsumerHeartbeat{Member: "a", Epoch: before, Owned: a.owned}))
	assert.ErrorIs(t, try(group.ConsumerHeartbeat{Member: "a", Epoch: before}), group.ErrFencedEpoch)
	assert.ErrorIs(t, try(group.ConsumerHeartbeat{
		Member: "a", Epoch: before,
		Owned: []group.Partition{{Topic: "t", ID: 0}, {Topic: "t", ID: 1}, {Topic: "t", ID: 2}, {Topic: "t", ID: 3}},
	}), group.ErrFencedEpoch)
	assert.ErrorIs(t, try(group.ConsumerHeartbeat{Member: "a", Epoch: after + 1}), group.ErrFencedEpoch)
	// A member that rejoins gets its assignment back.
	a.beat.Epoch, a.owned = 0, nil
	w.heartbeat(a)
	assert.Len(t, a.owned, 2)

	for name, q := range map[string]group.ConsumerHeartbeat{
		"no subscription": {Member: "c", Patience: time.Second},
		"no timeout":      {Member: "c", Topics: []string{"t"}},
		"no name":         {Topics: []string{"t"}, Patience: time.Second},
		"with partitions": {Member: "c", Topics: []string{"t"}, Patience: time.Second, Owned: a.owned},
		"a strange epoch": {Member: "c", Epoch: -7, Topics: []string{"t"}},
	} {
		assert.ErrorIs(t, try(q), group.ErrInvalidBeat, name)
	}
	bad, unknown := "(", "fancy"
	var pe *group.PatternError
	assert.ErrorAs(t, try(group.ConsumerHeartbeat{Member: "c", Pattern: &bad, Patience: time.Second}), &pe)
	var ae *group.UnknownAssignorError
	rejection := try(group.ConsumerHeartbeat{Member: "c", Topics: []string{"t"}, Assignor: &unknown, Patience: time.Second})
	assert.ErrorAs(t, rejection, &ae)
	assert.EqualError(t, rejection, `group: unknown assignor "fancy"; set group.remote.assignor to "uniform" or "range"`)
	_, kafkaCode := fault.Of(rejection)
	assert.Equal(t, fault.UnsupportedAssignor, kafkaCode)
}

// Patterns match whole topic names, including topics created later. The range assignor yields contiguous ranges.
func TestConsumerPatternsAndAssignors(t *testing.T) {
	w := newConsumers(t, counts{"flights": 2, "flights.old": 2, "other": 2})
	pattern, byRange := "flights(\\..*)?", "range"
	a := w.join("a", func(q *group.ConsumerHeartbeat) { q.Topics, q.Pattern = nil, &pattern })
	assert.Len(t, a.owned, 4)
	grown := counts{"flights": 2, "flights.old": 2, "flights.new": 3, "other": 2, "myflights": 1}
	w.topics = &grown
	w.stabilize()
	assert.Len(t, a.owned, 7)
	assert.True(t, w.g.Reads("flights.new"))
	assert.False(t, w.g.Reads("myflights"))

	w = newConsumers(t, counts{"t": 4, "u": 4})
	both := func(q *group.ConsumerHeartbeat) { q.Topics, q.Assignor = []string{"t", "u"}, &byRange }
	a = w.join("a", both)
	w.join("b", both)
	w.stabilize()
	assert.Equal(t, "range", w.g.Assignor())
	assert.Equal(t, []group.Partition{{Topic: "t", ID: 0}, {Topic: "t", ID: 1}, {Topic: "u", ID: 0}, {Topic: "u", ID: 1}}, a.owned)
}

// A static member keeps its assignment across a temporary leave, and an instance id cannot be used twice.
func TestConsumerStaticMembers(t *testing.T) {
	w := newConsumers(t, counts{"t": 4})
	named := func(q *group.ConsumerHeartbeat) { q.Instance = "one" }
	a := w.join("a", named)
	w.join("b", nil)
	w.stabilize()
	had, epoch := a.owned, w.g.Epoch()
	_, err := w.g.Heartbeat(w.now, w.topics, group.ConsumerHeartbeat{Member: "a2", Instance: "one", Topics: []string{"t"}, Patience: time.Second})
	assert.ErrorIs(t, err, group.ErrUnreleasedInstance)
	_, err = w.g.Heartbeat(w.now, w.topics, group.ConsumerHeartbeat{Member: "a", Instance: "one", Epoch: group.Away})
	require.NoError(t, err)
	delete(w.peers, "a")
	w.stabilize()
	assert.Equal(t, map[string]int{"b": 2}, w.owned())
	a2 := w.join("a2", named)
	assert.Equal(t, had, a2.owned)
	assert.Equal(t, epoch, w.g.Epoch(), "the target was not recomputed")
	_, err = w.g.Heartbeat(w.now, w.topics, group.ConsumerHeartbeat{Member: "a", Instance: "one", Epoch: epoch})
	assert.ErrorIs(t, err, group.ErrFencedInstance)
}

// Under random joins, leaves, crashes, added partitions and coordinator failovers, no partition ever has two owners,
// and all are eventually assigned.
func TestConsumerRandomHistories(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long simulation")
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 848))
		w := newConsumers(t, counts{"t": 1 + r.IntN(8), "u": r.IntN(4)})
		next := 0
		var stored [][]byte
		for range 120 {
			if change := w.g.Changed(); change != nil {
				stored = append(stored, change)
			}
			ids := slices.Sorted(maps.Keys(w.peers))
			switch n := r.IntN(14); {
			case n == 12:
				w.restart(stored)
			case n == 13:
				stored = [][]byte{w.g.Snapshot()}
			case n < 2 && len(ids) < 6:
				next++
				w.join(fmt.Sprint("m", next), func(q *group.ConsumerHeartbeat) { q.Topics = [][]string{{"t"}, {"u"}, {"t", "u"}}[r.IntN(3)] })
			case n == 2 && len(ids) > 0: // a member leaves
				id := ids[r.IntN(len(ids))]
				_, err := w.g.Heartbeat(w.now, w.topics, group.ConsumerHeartbeat{Member: id, Epoch: -1})
				require.NoError(t, err)
				delete(w.peers, id)
			case n == 3 && len(ids) > 0: // a member restarts with the same id
				p := w.peers[ids[r.IntN(len(ids))]]
				p.beat.Epoch, p.owned = 0, nil
				w.heartbeat(p)
			case n == 4: // a member crashes and its session expires
				if len(ids) > 0 {
					delete(w.peers, ids[r.IntN(len(ids))])
				}
				w.now = w.now.Add(44 * time.Second)
				for _, id := range slices.Sorted(maps.Keys(w.peers)) {
					w.heartbeat(w.peers[id])
				}
				w.now = w.now.Add(time.Second)
				w.g.Tick(w.now, w.topics)
			case n == 5:
				grown := maps.Clone(*w.topics)
				grown["t"] += r.IntN(2)
				w.topics = &grown
			case len(ids) > 0:
				w.now = w.now.Add(time.Duration(r.IntN(300)) * time.Millisecond)
				w.heartbeat(w.peers[ids[r.IntN(len(ids))]])
			}
			w.check()
		}
		w.now = w.now.Add(44 * time.Second)
		for _, id := range slices.Sorted(maps.Keys(w.peers)) {
			w.heartbeat(w.peers[id])
		}
		w.now = w.now.Add(time.Second)
		w.g.Tick(w.now, w.topics)
		if len(w.peers) == 0 {
			continue
		}
		w.stabilize()
		total := 0
		for topic, n := range *w.topics {
			if w.g.Reads(topic) {
				total += n
			}
		}
		all := 0
		for _, p := range w.peers {
			all += len(p.owned)
		}
		require.Equal(t, total, all, "seed %d", seed)
	}
}

// countingTopics counts how often the group lists all topic names.
type countingTopics struct {
	*counts
	scans int
}

func (c *countingTopics) Names() []string { c.scans++; return c.counts.Names() }

// A subscription regex that many members share is evaluated only once each time the target assignment is computed.
func TestManyMembersWithAPattern(t *testing.T) {
	g := group.NewConsumer(group.ConsumerOptions{})
	topics := &countingTopics{counts: &counts{"flights": 100, "gates": 50, "other": 7}}
	pattern := "flights|gates"
	const n = 100
	for i := range n {
		_, err := g.Heartbeat(time.Unix(1, 0), topics, group.ConsumerHeartbeat{Member: fmt.Sprint("m", i), Patience: time.Minute, Pattern: &pattern})
		require.NoError(t, err)
	}
	assert.Equal(t, n, topics.scans)
	for _, m := range g.Members() {
		assert.InDelta(t, 1.5, float64(len(m.Target)), 1, m.ID)
	}
}
