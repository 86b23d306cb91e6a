package server_test

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/commitlog"
	"logbook/engine/server"
	"logbook/engine/stream"
	"logbook/engine/vfs"
	"logbook/engine/wire"
)

// The broker answers every request that it accepted before it stops.
func TestGracefulShutdown(t *testing.T) {
	w := newNetwork(t, 1, nil)
	c := dial(t, w.Address(1))
	require.NoError(t, c.SetDeadline(time.Now().Add(30*time.Second)))
	require.NoError(t, wire.Write(c, 1, "create_topic", wire.CreateTopic{Name: "t", Partitions: 1}))
	_, err := wire.Read(c, 10_000)
	require.NoError(t, err)
	require.NoError(t, wire.Write(c, 2, "fetch", wire.Fetch{Topic: "t", WaitMS: 50_000}))
	require.NoError(t, wire.Write(c, 3, "metadata", wire.Metadata{}))
	e, err := wire.Read(c, 10_000)
	require.NoError(t, err)
	require.Equal(t, uint64(3), e.ID, "the fetch waits")
	w.stop(1)
	e, err = wire.Read(c, 10_000)
	require.NoError(t, err)
	assert.Equal(t, []any{uint64(2), "fetch"}, []any{e.ID, e.Type})
	_, err = wire.Read(c, 10_000)
	assert.ErrorIs(t, err, io.EOF)
}

func TestSecondCloseWaitsForTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		b, err := server.Open(server.Config{ID: 1, Data: "data", Log: commitlog.Options{FS: disk}})
		require.NoError(t, err)
		synctest.Wait()

		release := make(chan struct{})
		disk.Inject(func(vfs.Op) error {
			<-release
			return nil
		})
		results := make(chan error, 2)
		for range 2 {
			go func() { results <- b.Close() }()
			synctest.Wait()
		}
		assert.Empty(t, results, "Close returned while the logs were being flushed")

		close(release)
		assert.NoError(t, <-results)
		assert.NoError(t, <-results)
	})
}

func TestOneBroker(t *testing.T) {
	w := newNetwork(t, 1, nil)
	c := w.client()
	ctx := t.Context()
	topic, err := c.CreateTopic(ctx, wire.CreateTopic{Name: "flights", Partitions: 4})
	require.NoError(t, err)
	assert.Len(t, topic.Partitions, 4)
	at, err := c.Produce(ctx, "flights", 2, "", wire.Record{
		Key: []byte{}, Value: nil, Timestamp: new(int64(0)), Headers: []wire.Header{{Key: "h", Value: []byte("v")}},
	}, value("b"))
	require.NoError(t, err)
	assert.Equal(t, []any{2, int64(0)}, []any{at.Partition, at.Offset})
	r, err := c.Fetch(ctx, "flights", 2, 0, 0, 0)
	require.NoError(t, err)
	require.Len(t, r.Records, 2)
	assert.Equal(t, []any{[]byte{}, []byte(nil), int64(0)}, []any{r.Records[0].Key, r.Records[0].Value, *r.Records[0].Timestamp}, "timestamp 0 is preserved")
	assert.Equal(t, []wire.Header{{Key: "h", Value: []byte("v")}}, r.Records[0].Headers)
	assert.Equal(t, []int64{2, 2, 0}, []int64{r.NextOffset, r.HighWatermark, r.LogStartOffset})

	end, err := c.Latest(ctx, "flights", 2)
	require.NoError(t, err)
	assert.Equal(t, int64(2), end)
	_, err = c.Fetch(ctx, "flights", 2, 7, 0, 0)
	var we *wire.Error
	require.ErrorAs(t, err, &we)
	assert.Equal(t, wire.Error{Code: wire.OutOfRange, Message: we.Message, LogEndOffset: 2}, *we)
	_, err = c.Produce(ctx, "nothing", 0, "", value("x"))
	require.ErrorAs(t, err, &we)
	assert.Equal(t, wire.UnknownTopic, we.Code)
	_, err = c.CreateTopic(ctx, wire.CreateTopic{Name: "flights", Partitions: 1})
	require.ErrorAs(t, err, &we)
	assert.Equal(t, wire.TopicExists, we.Code)

	// A long poll completes when a record arrives.
	got := make(chan wire.FetchReply, 1)
	go func() {
		r, err := c.Fetch(ctx, "flights", 2, 2, 0, time.Minute)
		assert.NoError(t, err)
		got <- r
	}()
	_, err = c.Produce(ctx, "flights", 2, "", value("c"))
	require.NoError(t, err)
	assert.Equal(t, "c", string((<-got).Records[0].Value))

	// The records survive a restart.
	w.stop(1)
	w.start(1)
	assert.Equal(t, []string{"", "b", "c"}, w.values(w.client(), "flights", 2))
}

func TestClusterReplicatesAndRedirects(t *testing.T) {
	eachController(t, func(t *testing.T, mod func(*server.Config)) {
		w := newVirtualNetwork(t, 3, mod)
		c := w.client()
		ctx := t.Context()
		w.eventually("the topic is created", func() bool {
			_, err := c.CreateTopic(ctx, wire.CreateTopic{Name: "flights", Partitions: 3, Replication: 3})
			return err == nil
		})
		leaders := map[wire.BrokerID]bool{}
		for p := range 3 {
			for i := range 10 {
				_, err := c.Produce(ctx, "flights", p, "all", value(fmt.Sprint(p, "-", i)))
				require.NoError(t, err)
			}
			s, err := c.Status(ctx, "flights", p)
			require.NoError(t, err)
			leaders[s.Leader] = true
			require.Len(t, s.Replicas, 3)
			for _, r := range s.Replicas {
				assert.True(t, r.Known)
				assert.Equal(t, int64(10), r.LogEndOffset)
			}
		}
		assert.Len(t, leaders, 3, "leadership is spread over the brokers")
		for id := wire.BrokerID(1); id <= 3; id++ {
			assert.Len(t, w.values(w.client(id), "flights", 0), 10, "any broker sends the client to the leader")
		}
	})
}

// Replicated records survive the loss of the leader, which returns as a follower.
func TestLeaderDiesAndComesBack(t *testing.T) { synctest.Test(t, testLeaderDiesAndComesBack) }

func testLeaderDiesAndComesBack(t *testing.T) {
	w := newVirtualNetwork(t, 3, nil)
	c := w.client()
	ctx := t.Context()
	w.eventually("the topic is created", func() bool {
		_, err := c.CreateTopic(ctx, wire.CreateTopic{Name: "flights", Partitions: 1, Replication: 3})
		return err == nil
	})
	for i := range 5 {
		_, err := c.Produce(ctx, "flights", 0, "all", value(fmt.Sprint(i)))
		require.NoError(t, err)
	}
	before, err := c.Status(ctx, "flights", 0)
	require.NoError(t, err)
	w.stop(before.Leader)
	_, err = c.Produce(ctx, "flights", 0, "all", value("after"))
	require.NoError(t, err)
	after, err := c.Status(ctx, "flights", 0)
	require.NoError(t, err)
	assert.NotEqual(t, before.Leader, after.Leader)
	assert.Greater(t, after.LeaderEpoch, before.LeaderEpoch)
	w.start(before.Leader)
	// Wait until the restarted broker is back in sync. Its role is not checked, because it is the preferred leader and
	// may already lead again.
	w.eventually("the restarted broker is back in sync", func() bool {
		s, err := c.Status(ctx, "flights", 0)
		require.NoError(t, err)
		for _, r := range s.Replicas {
			if r.Broker == before.Leader && (r.LogEndOffset != 6 || !r.InSync) {
				return false
			}
		}
		return s.Leader != 0
	})
	assert.Equal(t, []string{"0", "1", "2", "3", "4", "after"}, w.values(c, "flights", 0))
}

func TestManualFailoverByCommand(t *testing.T) { synctest.Test(t, testManualFailoverByCommand) }

func testManualFailoverByCommand(t *testing.T) {
	w := newVirtualNetwork(t, 3, func(c *server.Config) { c.Controller = "manual" })
	c := w.client()
	ctx := t.Context()
	w.eventually("the topic is created", func() bool {
		_, err := c.CreateTopic(ctx, wire.CreateTopic{Name: "flights", Partitions: 3, Replication: 3})
		return err == nil
	})
	// Broker 2 leads partition 1, and broker 1 is the controller.
	_, err := c.Produce(ctx, "flights", 1, "all", value("a"))
	require.NoError(t, err)
	var we *wire.Error
	_, err = c.Failover(ctx, "flights", 1)
	require.ErrorAs(t, err, &we)
	assert.Equal(t, wire.LeaderAvailable, we.Code)
	w.stop(2)
	var f wire.FailoverReply
	w.eventually("failover goes through", func() bool { f, err = c.Failover(ctx, "flights", 1); return err == nil })
	assert.Equal(t, []any{wire.BrokerID(2), wire.BrokerID(1), int64(1)}, []any{f.Old, f.New, f.LogEndOffset})
	_, err = c.Produce(ctx, "flights", 1, "all", value("b"))
	require.NoError(t, err)
	w.start(2)
	require.NoError(t, c.Recover(ctx, 2, "flights", 1))
	s, err := c.Status(ctx, "flights", 1)
	require.NoError(t, err)
	assert.Equal(t, []wire.BrokerID{1, 2, 3}, s.ISR)
	assert.Equal(t, wire.BrokerID(1), s.Leader)
	assert.Equal(t, []string{"a", "b"}, w.values(c, "flights", 1))
}

// Every broker reports the leader's log size, even without a replica of its own.
func TestStatusReportsLeaderLogSize(t *testing.T) { synctest.Test(t, testStatusReportsLeaderLogSize) }

func testStatusReportsLeaderLogSize(t *testing.T) {
	w := newVirtualNetwork(t, 3, nil)
	c, ctx := w.client(), t.Context()
	w.eventually("the topic is created", func() bool {
		_, err := c.CreateTopic(ctx, wire.CreateTopic{Name: "flights", Partitions: 3, Replication: 1})
		return err == nil
	})
	for p := range 3 {
		_, err := c.Produce(ctx, "flights", p, "", value("a"))
		require.NoError(t, err)
		sizes := map[wire.BrokerID]int64{}
		for id := wire.BrokerID(1); id <= 3; id++ {
			s, err := w.client(id).Status(ctx, "flights", p)
			require.NoError(t, err)
			sizes[id] = s.Bytes
		}
		assert.Positive(t, sizes[1])
		assert.Equal(t, map[wire.BrokerID]int64{1: sizes[1], 2: sizes[1], 3: sizes[1]}, sizes)
	}
}

func TestGroupOfTwo(t *testing.T) {
	eachController(t, func(t *testing.T, mod func(*server.Config)) {
		w := newVirtualNetwork(t, 3, mod)
		c := w.client()
		ctx := t.Context()
		w.eventually("the topic is created", func() bool {
			_, err := c.CreateTopic(ctx, wire.CreateTopic{Name: "flights", Partitions: 4, Replication: 3})
			return err == nil
		})
		opt := stream.MemberOptions{Topics: []string{"flights"}, SessionTimeout: 6 * time.Second}
		a, err := c.Stream().JoinGroup(ctx, "dashboards", opt)
		require.NoError(t, err)
		assert.Len(t, a.Assignment(), 4)
		b, err := w.client().Stream().JoinGroup(ctx, "dashboards", opt)
		require.NoError(t, err)
		w.eventually("the partitions are shared", func() bool { return len(a.Assignment()) == 2 && len(b.Assignment()) == 2 })
		for i := range 8 {
			_, err := c.Produce(ctx, "flights", i%4, "all", value(fmt.Sprint(i)))
			require.NoError(t, err)
		}
		seen := map[string]bool{}
		for _, m := range []*stream.Member{a, b} {
			for n := 0; n < 4; {
				records, err := m.Fetch(ctx, 10)
				require.NoError(t, err)
				for _, r := range records {
					seen[string(r.Value)] = true
					n++
				}
			}
			require.NoError(t, m.Commit(ctx))
		}
		assert.Len(t, seen, 8)
		d, err := c.Group(ctx, "dashboards")
		require.NoError(t, err)
		assert.Len(t, d.Members, 2)
		require.Len(t, d.Offsets, 4)
		for _, o := range d.Offsets {
			assert.Equal(t, []int64{2, 2, 0}, []int64{o.Offset, o.HighWatermark, o.Lag})
		}
		names, err := c.Groups(ctx)
		require.NoError(t, err)
		assert.Equal(t, []string{"dashboards"}, names)
		require.NoError(t, b.Close())
		w.eventually("the remaining member owns all partitions", func() bool { return len(a.Assignment()) == 4 })
		require.NoError(t, a.Close())
		var we *wire.Error
		require.ErrorAs(t, c.ResetOffsets(ctx, "dashboards", wire.CommitOffset{Topic: "flights", Partition: 9, Offset: 0}), &we)
		require.NoError(t, c.ResetOffsets(ctx, "dashboards", wire.CommitOffset{Topic: "flights", Partition: 1, Offset: 0}))
		committed, err := c.Committed(ctx, "dashboards")
		require.NoError(t, err)
		assert.Equal(t, int64(0), committed[1].Offset)
	})
}

// isolateLeader creates a topic with one record and cuts the network between its leader and the other brokers.
func (w *network) isolateLeader() wire.BrokerID {
	c, ctx := w.client(), w.t.Context()
	w.eventually("the topic is created", func() bool {
		_, err := c.CreateTopic(ctx, wire.CreateTopic{Name: "flights", Partitions: 1, Replication: 3})
		return err == nil
	})
	_, err := c.Produce(ctx, "flights", 0, "quorum", value("before"))
	require.NoError(w.t, err)
	s, err := c.Status(ctx, "flights", 0)
	require.NoError(w.t, err)
	w.Cut(s.Leader)
	return s.Leader
}

// The "first-alive" controller elects leaders without consensus, so a network partition yields two leaders, and writes
// to the old one are lost. The old leader still acknowledges those writes with acks=leader, but rejects them with
// acks=quorum and min.insync.replicas=2.
func TestSplitBrain(t *testing.T) {
	for _, acks := range []string{"leader", "quorum"} {
		runVirtual(t, acks, func(t *testing.T) {
			w := newVirtualNetwork(t, 3, func(c *server.Config) { c.Controller, c.MinInSync = "first-alive", 2 })
			ctx := t.Context()
			old := w.isolateLeader()
			other := old%3 + 1
			w.eventually("the majority elects a new leader", func() bool {
				s, err := w.client(other).Status(ctx, "flights", 0)
				return err == nil && s.Leader != old && s.Leader != 0
			})
			w.eventually("the old leader is alone", func() bool {
				s, err := w.client(old).Status(ctx, "flights", 0)
				return err == nil && len(s.ISR) == 1
			})
			alone, err := client.New(client.Options{Brokers: []string{w.Address(old)}, Patience: 200 * time.Millisecond, Dial: w.Dial})
			require.NoError(t, err)
			defer alone.Close()
			_, aloneErr := alone.Produce(ctx, "flights", 0, acks, value("to the old leader"))
			_, err = w.client(other).Produce(ctx, "flights", 0, acks, value("to the new leader"))
			require.NoError(t, err)
			w.Heal()
			w.eventually("there is one leader again", func() bool {
				s, err := w.client(old).Status(ctx, "flights", 0)
				return err == nil && s.Leader != old && len(s.ISR) == 3
			})
			assert.Equal(t, []string{"before", "to the new leader"}, w.values(w.client(), "flights", 0))
			if acks == "leader" {
				assert.NoError(t, aloneErr, "acknowledged, and lost")
			} else {
				assert.ErrorContains(t, aloneErr, "not_enough_replicas", "the lost write must not be acknowledged")
			}
		})
	}
}

// With the quorum controller, a leader that is cut off from the majority stops serving before a new leader is elected,
// at every acks level.
func TestNoSplitBrainWithAQuorum(t *testing.T) {
	for _, acks := range []string{"leader", "quorum"} {
		runVirtual(t, acks, func(t *testing.T) {
			w := newVirtualNetwork(t, 3, func(c *server.Config) { c.Controller = "quorum" })
			ctx := t.Context()
			old := w.isolateLeader()
			alone, err := client.New(client.Options{Brokers: []string{w.Address(old)}, Patience: 200 * time.Millisecond, Dial: w.Dial})
			require.NoError(t, err)
			defer alone.Close()
			other := old%3 + 1
			w.eventually("the majority elects a new leader", func() bool {
				s, err := w.client(other).Status(ctx, "flights", 0)
				return err == nil && s.Leader != old && s.Leader != 0
			})
			_, err = alone.Produce(ctx, "flights", 0, acks, value("to the old leader"))
			require.ErrorContains(t, err, "controller")
			_, err = alone.Fetch(ctx, "flights", 0, 0, 0, 0)
			require.ErrorContains(t, err, "controller", "reads from the old leader would be stale")
			_, err = w.client(other).Produce(ctx, "flights", 0, acks, value("to the new leader"))
			require.NoError(t, err)
			w.Heal()
			w.eventually("all are in sync again", func() bool {
				s, err := w.client(old).Status(ctx, "flights", 0)
				return err == nil && len(s.ISR) == 3
			})
			assert.Equal(t, []string{"before", "to the new leader"}, w.values(w.client(), "flights", 0))
		})
	}
}
