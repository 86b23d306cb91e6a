package group_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/group"
)

// classicHarness drives a Classic with a virtual clock and collects its replies.
type classicHarness struct {
	t         *testing.T
	g         *group.Classic
	now       time.Time
	id        uint64
	session   time.Duration // session timeout that members request
	got       map[uint64]group.ClassicReply
	unchecked []group.ClassicReply // replies that the test has not checked yet
}

func newClassic(t *testing.T) *classicHarness {
	return &classicHarness{t: t, g: group.NewClassic(0), now: time.Unix(1e9, 0), session: 10 * time.Second, got: map[uint64]group.ClassicReply{}}
}

// Each new member extends the initial rebalance delay, up to the rebalance timeout.
func TestInitialRebalanceDelay(t *testing.T) {
	w := newClassic(t)
	w.g = group.NewClassic(3 * time.Second)
	tick := func(after time.Duration) {
		w.now = w.now.Add(after)
		w.collect(w.g.Tick(w.now))
	}
	start := w.now
	first := w.join("", "", "range")
	assert.Equal(t, start.Add(3*time.Second), w.g.Next())
	tick(2 * time.Second)
	second := w.join("", "", "range")
	tick(2 * time.Second)
	assert.Empty(t, w.got, "the second join extends the delay")
	tick(time.Second)
	assert.EqualValues(t, 1, w.reply(first).Generation)
	assert.EqualValues(t, 1, w.reply(second).Generation)
	assert.Len(t, w.reply(first).Members, 2)

	w = newClassic(t)
	w.g = group.NewClassic(3 * time.Second)
	var joins []uint64
	for range 10 { // add a member every 2 s
		joins = append(joins, w.join("", "", "range"))
		tick(2 * time.Second)
	}
	assert.EqualValues(t, 1, w.reply(joins[0]).Generation, "the rebalance timeout caps the delay")
}

func (w *classicHarness) collect(rs []group.ClassicReply) {
	for _, r := range rs {
		_, twice := w.got[r.ID]
		if twice {
			require.Fail(w.t, "a request is answered once")
		}
		w.got[r.ID] = r
		w.unchecked = append(w.unchecked, r)
	}
}

// join sends a join and returns its request id.
func (w *classicHarness) join(member, instance string, protocols ...string) uint64 {
	w.id++
	q := group.ClassicJoin{
		ID: w.id, Member: member, Instance: instance, NewMember: "new-" + instance + string(rune('a'+w.id)),
		Session: w.session, Rebalance: 20 * time.Second, ProtocolType: "consumer",
	}
	for _, p := range protocols {
		q.Protocols = append(q.Protocols, group.Protocol{Name: p, Metadata: []byte(p)})
	}
	w.collect(w.g.Join(w.now, q))
	return w.id
}

func (w *classicHarness) sync(member string, generation int32, assignments map[string][]byte) uint64 {
	w.id++
	w.collect(w.g.Sync(w.now, group.ClassicRequest{ID: w.id, Member: member, Generation: generation, Assignments: assignments}))
	return w.id
}

func (w *classicHarness) reply(id uint64) group.ClassicReply {
	w.t.Helper()
	r, ok := w.got[id]
	require.True(w.t, ok, "there is no answer yet")
	return r
}

func (w *classicHarness) heartbeat(member string, generation int32) error {
	return w.g.Heartbeat(w.now, group.ClassicRequest{Member: member, Generation: generation})
}

func (w *classicHarness) advance(d time.Duration) {
	for end := w.now.Add(d); ; {
		next := w.g.Next()
		if next.IsZero() || next.After(end) {
			w.now = end
			return
		}
		if next.After(w.now) {
			w.now = next
		}
		w.collect(w.g.Tick(w.now))
		if next := w.g.Next(); !next.IsZero() && !next.After(w.now) {
			require.Fail(w.t, "a timer is still due after Tick, so the coordinator would spin")
		}
	}
}

// joinTwo brings the group to Stable with two members.
func (w *classicHarness) joinTwo() (leader, other string) {
	a := w.reply(w.join("", "", "range", "sticky"))
	require.NoError(w.t, a.Err)
	w.reply(w.sync(a.Member, a.Generation, map[string][]byte{a.Member: []byte("all")}))
	j := w.join("", "", "sticky")
	require.ErrorIs(w.t, w.heartbeat(a.Member, a.Generation), group.ErrRebalanceInProgress)
	again := w.reply(w.join(a.Member, "", "range", "sticky"))
	b := w.reply(j)
	require.Equal(w.t, a.Member, again.Leader)
	require.Equal(w.t, a.Member, b.Leader)
	require.Len(w.t, again.Members, 2, "the leader receives the member list")
	require.Empty(w.t, b.Members)
	require.Equal(w.t, "sticky", b.Protocol, "the one that both know")
	s := w.sync(b.Member, b.Generation, nil)
	_, early := w.got[s]
	require.False(w.t, early, "it waits for the leader's assignment")
	l := w.reply(w.sync(a.Member, b.Generation, map[string][]byte{a.Member: []byte("0"), b.Member: []byte("1")}))
	require.Equal(w.t, "0", string(l.Assignment))
	require.Equal(w.t, "1", string(w.reply(s).Assignment))
	require.Equal(w.t, group.Stable, w.g.State())
	return a.Member, b.Member
}

func TestClassicGeneration(t *testing.T) {
	w := newClassic(t)
	leader, other := w.joinTwo()
	assert.NoError(t, w.heartbeat(other, 2))
	assert.ErrorIs(t, w.heartbeat(other, 1), group.ErrIllegalGeneration)
	assert.ErrorIs(t, w.heartbeat("nobody", 2), group.ErrUnknownMember)
	commit := func(member string, generation int32) error {
		return w.g.CheckCommit(w.now, group.ClassicRequest{Member: member, Generation: generation})
	}
	assert.NoError(t, commit(leader, 2))
	assert.ErrorIs(t, commit(leader, 1), group.ErrIllegalGeneration)
	assert.ErrorIs(t, commit("", -1), group.ErrUnknownMember, "not while there are members")
	// When the leader leaves, the other member takes over.
	w.id++
	w.collect(w.g.Leave(w.now, group.ClassicRequest{ID: w.id, Member: leader}))
	require.NoError(t, w.reply(w.id).Err)
	r := w.reply(w.join(other, "", "sticky"))
	assert.Equal(t, other, r.Leader)
	assert.EqualValues(t, 3, r.Generation)
}

func TestClassicSessions(t *testing.T) {
	w := newClassic(t)
	leader, other := w.joinTwo()
	w.advance(9 * time.Second)
	require.NoError(t, w.heartbeat(leader, 2))
	w.advance(2 * time.Second)
	assert.ErrorIs(t, w.heartbeat(other, 2), group.ErrUnknownMember, "it was silent for eleven seconds")
	assert.ErrorIs(t, w.heartbeat(leader, 2), group.ErrRebalanceInProgress)
	w.advance(30 * time.Second)
	assert.Equal(t, group.Empty, w.g.State())
	assert.NoError(t, w.g.CheckCommit(w.now, group.ClassicRequest{Generation: -1}))
	assert.NoError(t, w.g.CheckCommit(w.now, group.ClassicRequest{Generation: -1, Instance: "one"}), "it chooses its partitions itself")
}

// A leader that never sends its assignment is removed.
func TestClassicLeaderThatNeverAssigns(t *testing.T) {
	w := newClassic(t)
	a := w.reply(w.join("", "", "range"))
	j := w.join("", "", "range")
	w.join(a.Member, "", "range")
	b := w.reply(j)
	s := w.sync(b.Member, b.Generation, nil)
	w.advance(12 * time.Second) // the leader's session expires
	require.ErrorIs(t, w.reply(s).Err, group.ErrRebalanceInProgress)
	r := w.reply(w.join(b.Member, "", "range"))
	assert.Equal(t, b.Member, r.Leader)
}

// A restarted static member keeps its assignment without a rebalance.
func TestClassicStaticMember(t *testing.T) {
	w := newClassic(t)
	a := w.reply(w.join("", "i1", "range"))
	w.reply(w.sync(a.Member, 1, map[string][]byte{a.Member: []byte("mine")}))
	b := w.reply(w.join("", "i1", "range"))
	require.NoError(t, b.Err)
	assert.NotEqual(t, a.Member, b.Member)
	assert.EqualValues(t, 1, b.Generation)
	assert.True(t, b.SkipAssignment)
	assert.Equal(t, "mine", string(w.reply(w.sync(b.Member, 1, nil)).Assignment))
	assert.ErrorIs(t, w.g.Heartbeat(w.now, group.ClassicRequest{Member: a.Member, Instance: "i1", Generation: 1}), group.ErrFencedInstance)
}

// newStaticGroup returns a stable group with one static member, whose session timeout (5 minutes) is longer than its
// rebalance timeout (20 seconds).
func newStaticGroup(t *testing.T) *classicHarness {
	w := newClassic(t)
	w.session = 5 * time.Minute
	leader := w.reply(w.join("", "i1", "range"))
	require.NoError(t, w.reply(w.sync(leader.Member, leader.Generation, nil)).Err)
	return w
}

// If a rebalance times out and only stopped static members remain, the group waits until they return or expire.
func TestClassicRebalanceWithOnlyAbsentStaticMembers(t *testing.T) {
	for _, returns := range []bool{true, false} {
		w := newStaticGroup(t)
		w.join("", "i2", "range")
		w.id++
		w.collect(w.g.Leave(w.now, group.ClassicRequest{ID: w.id, Instance: "i2"}))
		w.advance(time.Minute)
		require.Equal(t, group.Preparing, w.g.State())
		require.Len(t, w.g.Members(), 1)

		if returns {
			assert.EqualValues(t, 2, w.reply(w.join("", "i1", "range")).Generation)
		} else {
			w.advance(4 * time.Minute)
			assert.Equal(t, group.Empty, w.g.State())
		}
	}
}

// A static member that misses a rebalance stays in the group, but another member takes over as the group leader.
func TestClassicAbsentStaticLeaderIsReplaced(t *testing.T) {
	w := newStaticGroup(t)
	join := w.join("", "", "range")
	w.advance(20 * time.Second)
	r := w.reply(join)
	require.Equal(t, r.Member, r.Leader)
	require.Len(t, r.Members, 2)

	assignments := map[string][]byte{}
	for _, m := range r.Members {
		assignments[m.ID] = []byte("for " + m.Instance)
	}
	require.NoError(t, w.reply(w.sync(r.Member, r.Generation, assignments)).Err)
	returned := w.reply(w.join("", "i1", "range"))
	assert.Equal(t, "for i1", string(w.reply(w.sync(returned.Member, r.Generation, nil)).Assignment))
}

func TestClassicJoinErrors(t *testing.T) {
	w := newClassic(t)
	w.joinTwo()
	assert.ErrorIs(t, w.reply(w.join("", "", "range")).Err, group.ErrInconsistentProtocol)
	assert.ErrorIs(t, w.reply(w.join("nobody", "", "sticky")).Err, group.ErrUnknownMember)
	rs := w.g.Join(w.now, group.ClassicJoin{ID: 99, Session: time.Second, ProtocolType: "consumer", Protocols: []group.Protocol{{Name: "sticky"}}})
	assert.ErrorIs(t, rs[0].Err, group.ErrInvalidSession)
	two := group.ClassicJoin{
		ID: 100, NewMember: "given", TwoSteps: true, Session: 10 * time.Second, ProtocolType: "consumer",
		Protocols: []group.Protocol{{Name: "sticky"}},
	}
	rs = w.g.Join(w.now, two)
	assert.ErrorIs(t, rs[0].Err, group.ErrMemberIDRequired)
	assert.Equal(t, "given", rs[0].Member)
	two.ID, two.Member = 101, "given"
	assert.Empty(t, w.g.Join(w.now, two), "now it waits for the others")
}

// For any sequence of requests, each is answered exactly once, and the members of a generation agree on the leader.
func TestClassicAtRandom(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		w := newClassic(t)
		var members []string
		leaders := map[int32]string{}
		for range 120 {
			pick := func() string {
				if len(members) == 0 || rng.IntN(10) == 0 {
					return "nobody"
				}
				return members[rng.IntN(len(members))]
			}
			switch rng.IntN(7) {
			case 0, 1:
				w.join("", "", "range")
			case 2:
				w.join(pick(), "", "range")
			case 3:
				m := pick()
				w.sync(m, w.g.Generation()-int32(rng.IntN(2)), map[string][]byte{m: []byte("x")})
			case 4:
				_ = w.heartbeat(pick(), w.g.Generation())
			case 5:
				w.id++
				w.collect(w.g.Leave(w.now, group.ClassicRequest{ID: w.id, Member: pick()}))
			default:
				w.advance(time.Duration(rng.IntN(15)) * time.Second)
			}
			for _, r := range w.unchecked {
				if r.Err == nil && r.Leader != "" {
					if old := leaders[r.Generation]; old != "" && old != r.Leader && !r.SkipAssignment {
						require.Equal(t, old, r.Leader, "seed %d, generation %d", seed, r.Generation)
					}
					leaders[r.Generation] = r.Leader
				}
				if r.Err == nil && r.Member != "" {
					members = append(members, r.Member)
				}
			}
			w.unchecked = nil
			if len(members) > 20 {
				members = members[len(members)-20:]
			}
		}
		w.advance(5 * time.Minute)
		require.Equal(t, int(w.id), len(w.got), "seed %d: a request was never answered", seed)
		require.Equal(t, group.Empty, w.g.State(), "seed %d", seed)
	}
}
