package group_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/group"
)

// classicClient simulates a client that uses the classic protocol in a KIP-848 group.
type classicClient struct {
	w          *consumerHarness
	id         string
	eager      bool
	generation int32
	owned      []group.Partition
}

func (e *classicClient) join() {
	q := kmsg.NewConsumerMemberMetadata()
	q.Version, q.Topics = 1, []string{"t"}
	if e.eager {
		e.owned = nil
	}
	for _, p := range e.owned {
		o := kmsg.NewConsumerMemberMetadataOwnedPartition()
		o.Topic, o.Partitions = p.Topic, []int32{int32(p.ID)}
		q.OwnedPartitions = append(q.OwnedPartitions, o)
	}
	j := group.ClassicJoin{
		ID: 1, Member: e.id, NewMember: fmt.Sprint("classic-", len(e.w.g.Members())), Session: 10 * time.Second, Rebalance: 20 * time.Second,
		ProtocolType: "consumer", Protocols: []group.Protocol{{Name: "cooperative-sticky", Metadata: q.AppendTo(nil)}},
	}
	r := e.w.g.JoinClassic(e.w.now, e.w.topics, j)
	require.NoError(e.w.t, r.Err)
	require.Equal(e.w.t, "cooperative-sticky", r.Protocol)
	require.Empty(e.w.t, r.Leader, "the coordinator assigns")
	e.id, e.generation = r.Member, r.Generation
	s := e.w.g.SyncClassic(e.w.now, group.ClassicRequest{Member: e.id, Generation: e.generation, Protocol: "cooperative-sticky"})
	require.NoError(e.w.t, s.Err)
	var a kmsg.ConsumerMemberAssignment
	require.NoError(e.w.t, a.ReadFrom(s.Assignment))
	had := len(e.owned)
	e.owned = nil
	for _, t := range a.Topics {
		for _, id := range t.Partitions {
			e.owned = append(e.owned, group.Partition{Topic: t.Topic, ID: int(id)})
		}
	}
	if !e.eager && len(e.owned) < had {
		e.join() // rejoin to acknowledge the revocation
	}
}

// heartbeat sends a heartbeat, and rejoins if asked to.
func (e *classicClient) heartbeat() {
	err := e.w.g.HeartbeatClassic(e.w.now, e.w.topics, group.ClassicRequest{Member: e.id, Generation: e.generation})
	if err != nil {
		require.ErrorIs(e.w.t, err, group.ErrRebalanceInProgress)
		e.join()
	}
}

// A group migrates between the classic protocol and KIP-848 in both directions, and stays balanced.
func TestMembersOfBothProtocols(t *testing.T) {
	for _, eager := range []bool{true, false} {
		w := newConsumers(t, counts{"t": 4})
		old := newClassic(t)
		old.now = w.now
		classics := []*classicClient{{w: w, eager: eager}, {w: w, eager: eager}}
		w.join("new", nil)
		for _, e := range classics {
			e.join()
		}
		share := func(want ...int) {
			t.Helper()
			for range 10 {
				w.heartbeatAll()
				for _, e := range classics {
					e.heartbeat()
				}
				w.check()
			}
			got := []int{}
			for _, e := range classics {
				got = append(got, len(e.owned))
				require.NoError(t, w.g.CheckEpoch(e.id, e.generation, e.owned...))
			}
			assert.ElementsMatch(t, want, append(got, len(w.peers["new"].owned)))
		}
		share(1, 1, 2)
		assert.False(t, w.g.OnlyClassic())
		assert.ErrorIs(t, w.g.CheckEpoch(classics[0].id, classics[0].generation-1, classics[0].owned...), group.ErrIllegalGeneration)
		w.restart([][]byte{w.g.Snapshot()})
		share(1, 1, 2)

		_, err := w.g.Heartbeat(w.now, w.topics, group.ConsumerHeartbeat{Member: "new", Epoch: -1})
		require.NoError(t, err)
		require.True(t, w.g.OnlyClassic())
		old.g = group.NewClassicOf(w.g, 0, w.now)
		assert.ErrorIs(t, old.heartbeat(classics[0].id, classics[0].generation), group.ErrRebalanceInProgress, "a downgrade triggers a rebalance")

		back, ok := group.NewConsumerOf(old.g, group.ConsumerOptions{}, w.now)
		require.True(t, ok)
		w.g = back
		delete(w.peers, "new")
		w.join("new", nil)
		for _, e := range classics {
			e.generation = w.g.Epoch() - 1
		}
		share(1, 1, 2)
	}
}

// A group that does not use the consumer protocol, such as Kafka Connect's, cannot migrate.
func TestOnlyConsumerGroupsMigrate(t *testing.T) {
	w := newClassic(t)
	w.joinTwo() // these members join with metadata that is not a consumer subscription
	_, ok := group.NewConsumerOf(w.g, group.ConsumerOptions{}, w.now)
	assert.False(t, ok)
}
