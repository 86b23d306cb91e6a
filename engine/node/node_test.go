package node_test

import (
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

var p = topic.Partition{Topic: "flights"}

// pair is a single-threaded test cluster of two nodes with one replica each.
type pair struct {
	t           *testing.T
	disks       [3]*vfs.Mem
	nodes       [3]*node.Node
	queue       []func()
	partitioned bool // drop all messages
	assignment  replica.Assignment

	elapsed   time.Duration
	heartbeat time.Duration // leader heartbeat interval, or 0 for none
	rate      int64
	maxBytes  int // maximum size of a replication message
	unsynced  func(node.Partition) commitlog.Unsynced
	machine   func(replica.Config, replica.Log, int64) replica.Machine
	logged    strings.Builder
}

func newPair(t *testing.T) *pair { return openPair(&pair{t: t}) }

// openPair starts a two-node test cluster with the settings in w.
func openPair(w *pair) *pair {
	w.assignment = replica.Assignment{Replicas: []replica.BrokerID{1, 2}}
	for id := 1; id <= 2; id++ {
		w.disks[id] = vfs.NewMem()
		w.open(id)
		require.NoError(w.t, w.nodes[id].Create(p))
	}
	return w
}

func (w *pair) open(id int) {
	n, err := node.Open(node.Options{
		ID: replica.BrokerID(id), Dir: "data", Log: commitlog.Options{
			FS: w.disks[id], SegmentBytes: 4 << 10, Logger: slog.New(slog.NewTextHandler(&w.logged, nil)),
			Now: func() time.Time { return time.Unix(1e9, 0).Add(w.elapsed) },
		},
		Propose: func(p topic.Partition, a replica.Assignment) {
			w.queue = append(w.queue, func() { w.nodes[id].Reject(p, a.Version, "not now", false) })
		},
		Replica: replica.Config{Retry: time.Hour, Heartbeat: w.heartbeat, MaxBytes: w.maxBytes}, CatchUpRate: func() int64 { return w.rate },
		Go:   func(f func()) { w.queue = append(w.queue, f) },
		Pump: w.run, Unsynced: w.unsynced, Machine: w.machine,
		Send: func(p topic.Partition, m replica.Message) error {
			if w.partitioned || w.nodes[m.To] == nil {
				return errors.New("peer is unreachable")
			}
			w.queue = append(w.queue, func() {
				if n := w.nodes[m.To]; n != nil {
					n.Deliver(p, m)
				}
			})
			return nil
		},
	})
	require.NoError(w.t, err)
	w.nodes[id] = n
	n.OpenReplicas(p)
}

func (w *pair) run() {
	for len(w.queue) > 0 {
		next := w.queue[0]
		w.queue = w.queue[1:]
		next()
	}
}

// assign sends a new assignment to all running nodes.
func (w *pair) assign(leader replica.BrokerID, epoch int32, isr ...replica.BrokerID) {
	w.assignment.Version++
	w.assignment.Leader, w.assignment.LeaderEpoch, w.assignment.ISR = leader, epoch, isr
	for _, n := range w.nodes {
		if n != nil {
			n.Assign(p, w.assignment.Clone())
		}
	}
	w.run()
}

func (w *pair) append(id int, values ...string) error {
	var err error
	for _, v := range values {
		b, berr := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte(v)}}, record.Encoding{Timestamp: time.Unix(1e9, 0)}, commitlog.Limits{})
		require.NoError(w.t, berr)
		w.nodes[id].Append(p, replica.AllInSync, node.AnyEpoch, b, func(_ commitlog.Appended, e error) { err = errors.Join(err, e) })
		w.run()
	}
	return err
}

func (w *pair) localValues(id int) string {
	out := ""
	for r, err := range w.nodes[id].LocalRecords(p) {
		require.NoError(w.t, err)
		out += string(r.Value)
	}
	return out
}

// The replication throttle applies only to replicas outside the ISR.
func TestCatchUpIsThrottled(t *testing.T) {
	for _, inSync := range []bool{false, true} {
		w := openPair(&pair{t: t, rate: 1000, maxBytes: 300})
		w.partitioned = true
		w.assign(1, 1, 1)
		for range 50 {
			require.NoError(t, w.append(1, strings.Repeat("x", 40)))
		}
		bytes := w.nodes[1].Size(p)
		w.partitioned = false
		if inSync {
			w.assign(1, 2, 1, 2)
		} else {
			w.assign(1, 2, 1)
		}
		for w.nodes[2].Report(p).LogEndOffset < 50 {
			next := w.nodes[2].NextTick()
			require.False(t, next.IsZero(), "the throttled follower has no timer set")
			w.elapsed = max(w.elapsed, next.Sub(time.Unix(1e9, 0)))
			w.nodes[2].Tick()
			w.run()
		}
		if inSync {
			assert.Zero(t, w.elapsed)
			continue
		}
		want := time.Duration(bytes) * time.Second / 1000
		assert.InDelta(t, want.Seconds(), w.elapsed.Seconds(), 0.5, "%d bytes at 1000 a second", bytes)
	}
}

// Truncation must lower the checkpointed high watermark. A stale value would make new records at the same offsets look
// committed after a crash.
func TestHighWatermarkIsLoweredBeforeTruncation(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	require.NoError(t, w.append(1, "a", "b"))
	w.partitioned = true
	w.assign(1, 1, 1)
	require.NoError(t, w.append(1, "c", "d", "e"))
	require.NoError(t, w.nodes[1].Close()) // closing the node writes its high watermark, 5, to the checkpoint file
	w.nodes[1] = nil

	// Unclean election: node 2 becomes leader although it lacks the records "c", "d" and "e".
	w.assign(2, 2, 2)
	require.NoError(t, w.append(2, "x", "y", "z"))
	w.partitioned = false
	w.open(1)
	w.assign(2, 3, 2)
	require.Equal(t, "abxyz", w.localValues(1))

	// Node 1 crashes before its next checkpoint and returns as leader with node 2 in the ISR.
	w.disks[1] = w.disks[1].LosePower()
	w.partitioned, w.nodes[1] = true, nil
	w.open(1)
	w.assign(1, 4, 1, 2)
	state, err := w.nodes[1].PartitionState(p)
	require.NoError(t, err)
	assert.Equal(t, []int64{2, 5}, []int64{state.HighWatermark, state.LogEndOffset}, "node 2 has not confirmed x, y and z")
}

// A corrupt replica reports its error and does not affect the others.
func TestCorruptReplicaIsReported(t *testing.T) {
	w := newPair(t)
	other := topic.Partition{Topic: "flights", ID: 1}
	require.NoError(t, w.nodes[1].Create(other))
	w.assign(1, 1, 1)
	require.NoError(t, w.append(1, "a", "b"))
	require.NoError(t, w.nodes[1].Close())
	w.disks[1].Edit(w.nodes[1].Dir(p)+"/log.meta", func(data []byte) []byte { data[len(data)/2] ^= 1; return data })
	w.open(1)
	w.nodes[1].OpenReplicas(other)
	_, err := w.nodes[1].Status(other)
	require.NoError(t, err)
	var corrupt *node.CorruptReplicaError
	_, err = w.nodes[1].Status(p)
	require.ErrorAs(t, err, &corrupt)
	var where *commitlog.CorruptionError
	require.ErrorAs(t, err, &where, "the error includes the location")
	n := w.nodes[1]
	for _, err := range []error{n.Roll(p, time.Hour), n.Compact(p, 0, 0), n.Retain(p, commitlog.Retention{}), n.Scrub(p)} {
		require.ErrorAs(t, err, &corrupt, "maintenance reports it too")
	}
}

// Status queries are safe while a replica's log is being opened. Only the race detector can show an
// unguarded read; without it, this test finds just a panic or a hang.
func TestStatusWhileOpening(t *testing.T) {
	n := openSingleNode(t, vfs.NewMem())
	defer n.Close()
	for i := range 200 {
		p := topic.Partition{Topic: "t", ID: i}
		ready, done := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(done)
			close(ready)
			for !n.Usable(p) {
				n.Report(p)
				_, _ = n.Status(p)
			}
		}()
		<-ready
		require.NoError(t, n.Create(p))
		<-done
	}
}

// loseFiles deletes all files of node 1's replica except those named, and restarts the node. It returns the replica's
// directory.
func (w *pair) loseFiles(left ...string) string {
	dir := w.nodes[1].Dir(p)
	require.NoError(w.t, w.nodes[1].Close())
	names, err := w.disks[1].ReadDir(dir)
	require.NoError(w.t, err)
	for _, name := range names {
		if !slices.Contains(left, name) {
			require.NoError(w.t, w.disks[1].Remove(filepath.Join(dir, name)))
		}
	}
	w.open(1)
	return dir
}

// The node logs an error at startup if a replica's files are missing.
func TestAMissingLogIsLogged(t *testing.T) {
	w := newPair(t)
	dir := w.loseFiles()
	assert.Contains(t, w.logged.String(), "level=ERROR")
	assert.Contains(t, w.logged.String(), dir+" is missing")
}

// If the same partition is passed to CreateEach twice and cannot be created, both results report the error.
func TestCreateEachWithDuplicatePartition(t *testing.T) {
	n := openSingleNode(t, vfs.NewMem())
	require.NoError(t, n.Close())
	for _, err := range n.CreateEach(p, p) {
		require.ErrorIs(t, err, node.ErrClosed)
	}
}

// A replica directory without segment files is reported as a missing log, not opened as an empty one, even if its lock
// file and metadata file remain.
func TestPartlyRestoredReplicaIsMissing(t *testing.T) {
	for _, left := range [][]string{{"lock"}, {"lock", "log.meta"}} {
		w := newPair(t)
		dir := w.loseFiles(left...)
		assert.False(t, w.nodes[1].Usable(p), left)
		assert.Contains(t, w.logged.String(), dir+" is missing")
	}
}

// A brokenMachine panics on any message of one kind.
type brokenMachine struct {
	replica.Machine
	kind replica.Kind
}

func (b brokenMachine) Step(now time.Time, m replica.Message) []replica.Effect {
	if m.Kind == b.kind {
		panic("broken")
	}
	return b.Machine.Step(now, m)
}

// The state machine runs with its replica's lock held. A deferred call that waited for that lock
// would turn a panic into a partition that hangs, and would delay a lesson that stops its brokers.
func TestPanicInStateMachineIsNotBlocked(t *testing.T) {
	for _, kind := range []replica.Kind{replica.Fetch, replica.Frames, replica.Diverging} {
		w := openPair(&pair{t: t, machine: func(cfg replica.Config, log replica.Log, hw int64) replica.Machine {
			return brokenMachine{replica.New(cfg, log, hw), kind}
		}})

		w.nodes[2].Deliver(p, replica.Message{Kind: kind, From: 1, To: 2, Intact: true})
		assert.PanicsWithValue(t, "broken", w.run, "%v", kind)
	}
}
