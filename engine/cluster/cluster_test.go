package cluster_test

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/cluster"
	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

var flights0 = cluster.Partition{Topic: "flights", ID: 0}

// testCluster is a cluster on an in-memory file system.
type testCluster struct {
	t    *testing.T
	disk *vfs.Mem
	opt  cluster.Options
	*cluster.Cluster
}

// newTestCluster starts brokers 1 to n and creates the topic flights, with one partition replicated on all of them.
func newTestCluster(t *testing.T, n int, opt cluster.Options) *testCluster {
	t.Helper()
	w := &testCluster{t: t, disk: vfs.NewMem(), opt: opt}
	w.open()
	for id := 1; id <= n; id++ {
		w.start(id)
	}
	require.NoError(t, w.CreateTopic("flights", 1, n))
	t.Cleanup(func() { _ = w.Close() })
	return w
}

func (w *testCluster) open() {
	w.t.Helper()
	w.opt.Log.FS = w.disk
	w.opt.Log.SegmentBytes = 16 << 10
	if w.opt.Log.Now == nil {
		w.opt.Log.Now = time.Now
	}
	c, err := cluster.Open("root", w.opt)
	require.NoError(w.t, err)
	w.Cluster = c
}

func (w *testCluster) start(ids ...int) {
	w.t.Helper()
	for _, id := range ids {
		require.NoError(w.t, w.Start(replica.BrokerID(id)))
	}
}

func (w *testCluster) stop(ids ...int) {
	w.t.Helper()
	for _, id := range ids {
		require.NoError(w.t, w.Stop(replica.BrokerID(id)))
	}
}

func (w *testCluster) send(value string) error {
	_, err := w.Append(w.t.Context(), flights0, record.Record{Value: []byte(value)})
	return err
}

func (w *testCluster) mustSend(values ...string) {
	w.t.Helper()
	for _, v := range values {
		require.NoError(w.t, w.send(v), v)
	}
}

func (w *testCluster) failover() controller.FailoverResult {
	w.t.Helper()
	f, err := w.Failover(w.t.Context(), flights0)
	require.NoError(w.t, err)
	return f
}

func (w *testCluster) recover(id int) {
	w.t.Helper()
	require.NoError(w.t, w.Recover(w.t.Context(), flights0, replica.BrokerID(id)))
}

// values returns the record values in a broker's replica of flights/0.
func (w *testCluster) values(id int) []string {
	w.t.Helper()
	n, err := w.Node(replica.BrokerID(id))
	require.NoError(w.t, err)
	out := []string{}
	for r, err := range n.LocalRecords(flights0) {
		require.NoError(w.t, err)
		out = append(out, string(r.Value))
	}
	return out
}

// diverge appends directly to a stopped broker's log, simulating unreplicated records on a failed leader.
func (w *testCluster) diverge(id int, epoch int32, values ...string) {
	w.t.Helper()
	l, err := commitlog.Open(fmt.Sprintf("root/broker-%06d/topics/flights/partition-000000", id), w.opt.Log)
	require.NoError(w.t, err)
	if epoch > 0 {
		require.NoError(w.t, l.StartEpoch(epoch))
	}
	for _, v := range values {
		_, err := l.Append(record.Record{Value: []byte(v)})
		require.NoError(w.t, err)
	}
	require.NoError(w.t, l.Close())
}

func (w *testCluster) isr() []replica.BrokerID {
	w.t.Helper()
	a, err := w.Assignment(flights0)
	require.NoError(w.t, err)
	return a.ISR
}

func TestPlacementIsRoundRobin(t *testing.T) {
	placed, err := controller.Place([]replica.BrokerID{3, 1, 2}, 3, 2)
	require.NoError(t, err)
	var got [][]replica.BrokerID
	for _, a := range placed {
		assert.Equal(t, a.Leader, a.Replicas[0])
		got = append(got, a.Replicas)
	}
	assert.Equal(t, [][]replica.BrokerID{{1, 2}, {2, 3}, {3, 1}}, got)
	var be *controller.BrokerError
	_, err = controller.Place([]replica.BrokerID{1}, 3, 2)
	require.ErrorAs(t, err, &be)
}

func TestReplicasAreByteIdentical(t *testing.T) {
	for _, f := range []record.Format{record.V0, record.V1, record.V2} {
		t.Run(fmt.Sprint("format", f.Version()), func(t *testing.T) {
			w := newTestCluster(t, 3, cluster.Options{Log: commitlog.Options{Format: f}})
			for i := range 20 {
				w.mustSend(fmt.Sprint("record ", i))
			}
			var sums [][]commitlog.FrameDigest
			for id := 1; id <= 3; id++ {
				n, err := w.Node(replica.BrokerID(id))
				require.NoError(t, err)
				s, err := n.FrameDigests(flights0, 0, 100)
				require.NoError(t, err)
				sums = append(sums, s)
			}
			assert.Len(t, sums[0], 20)
			assert.Equal(t, sums[0], sums[1])
			assert.Equal(t, sums[0], sums[2])
			s, err := w.Status(flights0)
			require.NoError(t, err)
			assert.Equal(t, int64(20), s.HighWatermark)
			for _, r := range s.Replicas {
				assert.True(t, r.Known && r.HasLag)
				assert.Zero(t, r.Lag)
			}
		})
	}
}

func TestFollowerRejectsWrites(t *testing.T) {
	w := newTestCluster(t, 2, cluster.Options{})
	n, err := w.Node(2)
	require.NoError(t, err)
	b, err := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte("x")}}, record.Encoding{Timestamp: time.Unix(0, 0)}, commitlog.Limits{})
	require.NoError(t, err)
	_, err = n.AppendAndWait(t.Context(), flights0, replica.AllInSync, b)
	var nl *node.NotLeaderError
	require.ErrorAs(t, err, &nl)
	assert.Equal(t, node.NotLeaderError{Partition: flights0, Broker: 2, Leader: 1}, *nl)
}

// When a follower's disk is full, a write fails with an error that names the follower. The leader keeps the record,
// Status shows the follower's lag, and CatchUp brings the follower up to date.
func TestFollowerDiskFull(t *testing.T) {
	w := newTestCluster(t, 3, cluster.Options{})
	w.mustSend("a", "b")
	full := true
	w.disk.Before = func(op vfs.Op) error {
		if full && op.Kind == vfs.OpWrite && containsBroker(op.Name, 3) {
			return syscall.ENOSPC
		}
		return nil
	}
	err := w.send("c")
	var re *node.ReplicationError
	require.ErrorAs(t, err, &re)
	assert.Equal(t, int64(2), re.Offset)
	assert.Equal(t, replica.BrokerID(1), re.Leader)
	require.Len(t, re.Failed, 1)
	assert.Contains(t, re.Failed[3], "no space left")
	assert.Equal(t, []string{"a", "b", "c"}, w.values(1))
	assert.Equal(t, []string{"a", "b", "c"}, w.values(2))
	assert.Equal(t, []string{"a", "b"}, w.values(3))
	s, err := w.Status(flights0)
	require.NoError(t, err)
	assert.Equal(t, []any{true, int64(1)}, []any{s.Replicas[2].Known, s.Replicas[2].Lag})
	assert.Equal(t, int64(2), s.HighWatermark, "consumers do not see it")

	// Give broker 3 disk space again and restart it. After a failed write, its log rejects all appends until a restart.
	full = false
	w.stop(3)
	s, err = w.Status(flights0)
	require.NoError(t, err)
	assert.False(t, s.Replicas[2].Known, "unknown, not zero")
	assert.False(t, s.Replicas[2].HasLag)
	w.start(3)
	require.ErrorAs(t, w.send("d"), &re, "the follower does not catch up automatically")
	assert.Equal(t, []string{"a", "b"}, w.values(3))
	require.NoError(t, w.CatchUp(t.Context(), flights0, 3))
	assert.Equal(t, []string{"a", "b", "c", "d"}, w.values(3))
	w.mustSend("e")
	assert.Equal(t, w.values(1), w.values(3))
}

func containsBroker(name string, id int) bool {
	return len(name) > 18 && name[5:18] == fmt.Sprintf("broker-%06d", id)
}

func TestDivergenceIsReportedAndNothingChanges(t *testing.T) {
	for _, c := range []struct {
		name   string
		harm   func(w *testCluster)
		offset int64
	}{
		{"ahead", func(w *testCluster) { w.diverge(2, 0, "extra") }, 3},
		{"equal length, other content", func(w *testCluster) {
			w.diverge(2, 0, "x")
			w.diverge(1, 0, "y")
		}, 3},
		{"of another epoch", func(w *testCluster) { w.diverge(2, 9, "extra") }, 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newTestCluster(t, 2, cluster.Options{})
			w.mustSend("a", "b", "c")
			w.stop(1, 2)
			c.harm(w)
			w.start(1, 2)
			before := w.values(2)
			err := w.CatchUp(t.Context(), flights0, 2)
			var d *node.ReplicaDivergenceError
			require.ErrorAs(t, err, &d)
			assert.Equal(t, []any{replica.BrokerID(1), replica.BrokerID(2), c.offset}, []any{d.Leader, d.Follower, d.Offset})
			assert.Equal(t, before, w.values(2))
		})
	}
}

// The old leader fails with an unacknowledged record at offset 3. The new leader writes another record at that offset,
// so the old leader must truncate its own during recovery.
func TestFailoverAndRecovery(t *testing.T) {
	w := newTestCluster(t, 3, cluster.Options{})
	w.mustSend("0", "1", "2")
	var still *controller.LeaderStillAvailableError
	_, err := w.Failover(t.Context(), flights0)
	require.ErrorAs(t, err, &still)

	w.stop(1)
	w.diverge(1, 0, "3 unacknowledged")
	var down *cluster.BrokerDownError
	require.ErrorAs(t, w.send("x"), &down, "there is no automatic failover")
	f := w.failover()
	assert.Equal(t, controller.FailoverResult{Partition: flights0, Old: 1, New: 2, LeaderEpoch: 1, LogEndOffset: 3, ISR: []replica.BrokerID{2, 3}}, f)
	w.mustSend("3 again")
	assert.Equal(t, []string{"0", "1", "2", "3 again"}, w.values(2))
	assert.Equal(t, w.values(2), w.values(3))

	w.start(1)
	assert.Equal(t, []string{"0", "1", "2", "3 unacknowledged"}, w.values(1), "there is no automatic truncation")
	w.mustSend("4")
	w.recover(1)
	assert.Equal(t, []string{"0", "1", "2", "3 again", "4"}, w.values(1))
	assert.Equal(t, []replica.BrokerID{1, 2, 3}, w.isr())
	w.mustSend("5")
	assert.Equal(t, w.values(2), w.values(1))

	// The old leader does not regain leadership, even after a restart.
	require.NoError(t, w.Close())
	w.open()
	w.start(1, 2, 3)
	a, err := w.Assignment(flights0)
	require.NoError(t, err)
	assert.Equal(t, replica.BrokerID(2), a.Leader)
	w.mustSend("6")
}

func TestCreateTopicErrors(t *testing.T) {
	w := newTestCluster(t, 2, cluster.Options{})
	var exists *topic.ExistsError
	require.ErrorAs(t, w.CreateTopic("flights", 1, 1), &exists)
	var name *topic.NameError
	require.ErrorAs(t, w.CreateTopic("../x", 1, 1), &name)
	var be *controller.BrokerError
	require.ErrorAs(t, w.CreateTopic("more", 1, 3), &be)
	w.stop(2)
	var down *cluster.BrokerDownError
	require.ErrorAs(t, w.CreateTopic("more", 2, 2), &down)
	w.start(2)
	require.NoError(t, w.CreateTopic("more", 2, 2), "replicas of the failed attempt are reused")
	_, err := w.Append(context.Background(), cluster.Partition{Topic: "more", ID: 5})
	var unknown *controller.UnknownPartitionError
	require.ErrorAs(t, err, &unknown)
}

// Electing an ISR member whose log is not the longest loses only unacknowledged records.
func TestElectionOfShorterLog(t *testing.T) {
	for name, lagTimeout := range map[string]time.Duration{"automatic recovery": time.Hour, "manual recovery": 0} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				chooseBroker2 := func(replica.Assignment, []controller.Report) replica.BrokerID { return 2 }
				w := newTestCluster(t, 3, cluster.Options{Choose: chooseBroker2, LagTimeout: lagTimeout})
				w.mustSend("a")
				w.stop(1, 3)
				w.diverge(3, 0, "unacknowledged")
				w.start(3)
				require.EqualValues(t, 2, w.failover().New)
				synctest.Wait() // let broker 3 discover that its log diverges
				if lagTimeout == 0 {
					w.recover(3)
				}
				w.mustSend("b")
				assert.Equal(t, []string{"a", "b"}, w.values(2))
				assert.Equal(t, []string{"a", "b"}, w.values(3))
			})
		})
	}
}

func TestSendRoutesByTheTopicsPartitioner(t *testing.T) {
	w := newTestCluster(t, 3, cluster.Options{Sequential: true})
	require.NoError(t, w.CreateTopic("orders", 3, 2))
	require.NoError(t, w.Close())
	w.opt.Partitioner = topic.Murmur2 // applies only to new topics
	w.open()
	w.start(1, 2, 3)

	want := map[int][]string{}
	for i := range 12 {
		r := record.Record{Value: fmt.Append(nil, i)}
		id := i % 3 // the first records have no key
		if i >= 4 {
			r.Key = fmt.Append(nil, "user-", i%5)
			id = topic.SHA256.Partition(r.Key, 3)
		}
		at, err := w.Send(t.Context(), "orders", r)
		require.NoError(t, err)
		assert.Equal(t, cluster.Partition{Topic: "orders", ID: id}, at.Partition)
		assert.EqualValues(t, id+1, at.Leader)
		assert.EqualValues(t, len(want[id]), at.Offset)
		want[id] = append(want[id], string(r.Value))
	}
	for id, values := range want {
		var got []string
		for r, err := range w.Records(cluster.Partition{Topic: "orders", ID: id}, 0) {
			require.NoError(t, err)
			got = append(got, string(r.Value))
		}
		assert.Equal(t, values, got)
	}

	_, err := w.Send(t.Context(), "order", record.Record{})
	assert.ErrorAs(t, err, new(*topic.UnknownError))
}

func TestSendNamesThePartitionToFailOver(t *testing.T) {
	w := newTestCluster(t, 2, cluster.Options{Sequential: true})
	r := record.Record{Key: []byte("DTW"), Value: []byte("delayed")}
	w.stop(1)
	at, err := w.Send(t.Context(), "flights", r)
	require.ErrorAs(t, err, new(*cluster.BrokerDownError))
	_, err = w.Failover(t.Context(), at.Partition)
	require.NoError(t, err)
	at, err = w.Send(t.Context(), "flights", r)
	require.NoError(t, err)
	assert.EqualValues(t, 2, at.Leader)
}

func TestCreateTopicWithoutBrokersSaysWhatToDo(t *testing.T) {
	c, err := cluster.Open("root", cluster.Options{Log: commitlog.Options{FS: vfs.NewMem()}})
	require.NoError(t, err)
	defer c.Close()
	err = c.CreateTopic("flights", 1, 3)
	require.ErrorAs(t, err, new(*controller.BrokerError))
	assert.Regexp(t, `Cluster\.Start.*lab/stage`, err.Error())
}
