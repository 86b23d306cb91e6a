package lesson

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/group"
	"logbook/engine/lab"
	"logbook/engine/stream"
	"logbook/tutorials/livegroup"
)

var ctx = context.Background()

func TestL07_HeartbeatsKeepAMemberInTheGroup(t *testing.T) {
	g := group.New("board", map[string]int{"flights": 4})
	now := time.Unix(0, 0)
	g.Step(now, group.Request{
		Kind: group.Join, NewMember: "a", Topics: []string{"flights"}, SessionTimeout: 10 * time.Second,
	})
	g.Step(now, group.Request{Kind: group.Sync, Member: "a", Generation: 1})
	heartbeatAfter := func(d time.Duration) error {
		now = now.Add(d)
		g.Tick(now)
		return g.Step(now, group.Request{Kind: group.Heartbeat, Member: "a", Generation: 1}).Replies[0].Err
	}

	for range 60 {
		require.NoError(t, heartbeatAfter(time.Second))
	}
	require.ErrorIs(t, heartbeatAfter(time.Minute), group.ErrUnknownMember, "control: without heartbeats")
}

// addThirdMember returns the assignment of each generation from just before c joins, and how many
// partitions moved.
func addThirdMember(assignor group.Assignor) (history []map[string][]group.Partition, moved int) {
	g := group.New("board", map[string]int{"flights": 6})
	step := func(r group.Request) {
		r.Topics, r.Assignor = []string{"flights"}, assignor.Name()
		r.Generation, r.Owned = g.Generation(), g.Assignment()[r.Member]
		g.Step(time.Unix(0, 0), r)
	}

	var members []string
	for _, name := range []string{"a", "b", "c"} {
		history = []map[string][]group.Partition{g.Assignment()}
		members = append(members, name)
		step(group.Request{Kind: group.Join, NewMember: name})
		for g.State() == group.Preparing {
			for _, m := range members {
				if g.State() == group.Preparing {
					step(group.Request{Kind: group.Join, Member: m})
				}
			}
			history = append(history, g.Assignment())
			for _, m := range members {
				step(group.Request{Kind: group.Sync, Member: m})
			}
		}
	}

	before, after := history[0], history[len(history)-1]
	for member, owned := range before {
		for _, p := range owned {
			if !slices.Contains(after[member], p) {
				moved++
			}
		}
	}
	return history, moved
}

func TestL07_AStickyAssignorMovesOnlyTheNewMembersShare(t *testing.T) {
	history, moved := addThirdMember(group.CooperativeSticky)
	require.Equal(t, 2, moved)
	require.Empty(t, history[1]["c"], "c waits until the old owners have revoked")
	_, moved = addThirdMember(group.RoundRobin)
	require.Equal(t, 4, moved, "control: without stickiness")
}

// catchUp reads and commits until the member has no lag. It returns the offsets that it read, by partition.
func catchUp(g *livegroup.Group, m *stream.Member) map[int][]int64 {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	read := map[int][]int64{}
	for g.Lag(m) > 0 {
		for _, r := range lab.Must(m.Fetch(ctx, 10)) {
			read[r.Partition] = append(read[r.Partition], r.Offset)
		}
		lab.Check(m.Commit(ctx))
	}
	return read
}

func TestL07_TheNextOwnerResumesAtTheCommittedOffset(t *testing.T) {
	g := livegroup.Start(2)
	defer g.Close()
	a := g.Join("a", stream.MemberOptions{})
	g.Produce(2)
	catchUp(g, a)
	b := g.Join("b", stream.MemberOptions{})
	require.EqualValues(t, 2, a.Generation(), "one rebalance, which waited for a")
	g.Produce(1)
	require.Equal(t, map[int][]int64{0: {2}}, catchUp(g, a))
	require.Equal(t, map[int][]int64{1: {2}}, catchUp(g, b))

	other := lab.Must(g.Engine.JoinGroup(ctx, "billing", stream.MemberOptions{Topics: []string{"flights"}}))
	require.Zero(t, lab.Must(other.Fetch(ctx, 1))[0].Offset, "control: without a shared group")
}

func slowConsumer(perFetch int) (readByB map[int][]int64, commitErr error) {
	g := livegroup.Start(1)
	defer g.Close()
	a := g.Join("a", stream.MemberOptions{HandlingTimeout: 200 * time.Millisecond})
	b := g.Join("b", stream.MemberOptions{})
	g.Produce(5)

	for range lab.Must(a.Fetch(ctx, perFetch)) {
		time.Sleep(100 * time.Millisecond) // handle the record
	}
	g.Settle() // let any rebalance finish
	commitErr = a.Commit(ctx)
	return catchUp(g, b), commitErr
}

func TestL07_ASlowMemberLosesItsPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // a fake clock
		read, err := slowConsumer(5)
		require.Error(t, err)
		require.Equal(t, map[int][]int64{0: {0, 1, 2, 3, 4}}, read)

		read, err = slowConsumer(1)
		require.NoError(t, err, "control: without the large fetch")
		require.Empty(t, read)
	})
}

func TestL07_TheGenerationRisesWhenTheBarrierOpens(t *testing.T) {
	g := group.New("board", map[string]int{"flights": 4})
	step := func(r group.Request) []group.Reply {
		r.Topics = []string{"flights"}
		return g.Step(time.Unix(0, 0), r).Replies
	}
	heartbeat := group.Request{Kind: group.Heartbeat, Member: "a", Generation: 1}
	commit := group.Request{Kind: group.Commit, Member: "a", Generation: 1}
	commit.Offsets = map[group.Partition]int64{{Topic: "flights", ID: 1}: 50}

	step(group.Request{Kind: group.Join, NewMember: "a"})
	require.Empty(t, step(group.Request{Kind: group.Join, NewMember: "b"}), "b waits")
	require.ErrorIs(t, step(heartbeat)[0].Err, group.ErrRebalanceInProgress)
	require.NoError(t, step(commit)[0].Err)

	step(group.Request{Kind: group.Join, Member: "a"})
	require.Len(t, g.Assignment()["b"], 2, "the coordinator has assigned before any SyncGroup")
	require.ErrorAs(t, step(commit)[0].Err, new(*group.StaleGenerationError))
}

// heldSync is a transport that holds back each SyncGroup after the first generation until release
// is closed.
type heldSync struct {
	stream.Transport
	release chan struct{}
}

func (h heldSync) Sync(
	ctx context.Context, name string, by stream.Membership,
) ([]stream.Partition, error) {
	if by.Generation > 1 {
		<-h.release
	}
	return h.Transport.Sync(ctx, name, by)
}

// joinSlowMember lets b join a, whose SyncGroup then waits until release is called.
func joinSlowMember(t *testing.T, assignor string) (a, b *stream.Member, release func()) {
	g := livegroup.Start(2)
	t.Cleanup(g.Close)
	held := heldSync{g.Engine.Transport(), make(chan struct{})}
	client := stream.New(held)
	t.Cleanup(func() { require.NoError(t, client.Close()) })
	release = sync.OnceFunc(func() { close(held.release) })
	t.Cleanup(release)

	options := stream.MemberOptions{Topics: []string{"flights"}, Assignor: assignor}
	a = lab.Must(client.JoinGroup(ctx, "board", options))
	b = lab.Must(g.Engine.JoinGroup(ctx, "board", options))
	g.Produce(1)
	return a, b, release
}

func TestL07_ACooperativeMemberReadsUntilItLearnsWhatToRevoke(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, release := joinSlowMember(t, "cooperative-sticky")
		read := slices.Concat(lab.Must(a.Fetch(ctx, 1)), lab.Must(a.Fetch(ctx, 1)))
		require.ElementsMatch(t, []int{0, 1}, []int{read[0].Partition, read[1].Partition})
		require.Empty(t, b.Assignment())

		release()
		time.Sleep(time.Minute)
		require.Len(t, a.Assignment(), 1)
		require.Len(t, b.Assignment(), 1)
		require.EqualValues(t, 3, b.Generation(), "two rounds after generation 1")
	})
}

func TestL07_WithRoundRobinTheOldOwnerCanReadButNotCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := joinSlowMember(t, "roundrobin")
		moved := lab.Must(b.Fetch(ctx, 1))[0].Partition
		read := slices.Concat(lab.Must(a.Fetch(ctx, 1)), lab.Must(a.Fetch(ctx, 1)))
		require.Contains(t, []int{read[0].Partition, read[1].Partition}, moved)
		require.Error(t, a.Commit(ctx))
		require.NoError(t, b.Commit(ctx))
	})
}
