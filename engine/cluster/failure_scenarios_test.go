package cluster_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/cluster"
	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/vfs"
)

// These tests replay failure scenarios known to lose or resurrect records in replicated logs. Package replica tests
// the same scenarios at the message level.

// reopen opens a new cluster on the given copy of the disk, with all brokers down.
func (w *testCluster) reopen(disk *vfs.Mem) *testCluster {
	w.t.Helper()
	next := &testCluster{t: w.t, disk: disk, opt: w.opt}
	next.open()
	w.t.Cleanup(func() { _ = next.Close() })
	return next
}

func TestScheduleKIP101UnsyncedRecordsLost(t *testing.T) {
	w := newTestCluster(t, 2, cluster.Options{})
	w.mustSend("a")
	w.stop(1, 2)
	// Write record "b" to broker 1's log only, as if broker 2 had lost it in a crash.
	w.diverge(1, 0, "b")
	w.start(2)
	f := w.failover()
	assert.Equal(t, int64(1), f.LogEndOffset)
	w.mustSend("c")
	w.start(1)
	assert.Equal(t, []string{"a", "b"}, w.values(1), "same length as the leader's log, but divergent")
	w.recover(1)
	assert.Equal(t, []string{"a", "c"}, w.values(1))
	assert.Equal(t, []string{"a", "c"}, w.values(2))
}

func TestScheduleKIP279TwoFailoversInARow(t *testing.T) {
	w := newTestCluster(t, 2, cluster.Options{})
	w.mustSend("a")
	w.stop(1)
	w.diverge(1, 0, "b", "c")
	w.failover()
	w.mustSend("d", "e")
	w.stop(2)
	w.start(1)
	// Broker 1's log is equally long, but it is not in the ISR and lacks the acknowledged records d and e.
	var none *controller.NoEligibleReplicaError
	_, err := w.Failover(t.Context(), flights0)
	require.ErrorAs(t, err, &none)
	assert.Equal(t, replica.BrokerID(2), none.Leader)
	assert.Contains(t, none.Reasons[1], "not in sync")
	w.start(2)
	w.mustSend("f")
	w.recover(1)
	w.stop(2)
	assert.Equal(t, replica.BrokerID(1), w.failover().New)
	w.mustSend("g")
	assert.Equal(t, []string{"a", "d", "e", "f", "g"}, w.values(1))
	w.start(2)
	w.recover(2)
	assert.Equal(t, w.values(1), w.values(2))
}

func TestScheduleReturningLeaderWithALongerLog(t *testing.T) {
	w := newTestCluster(t, 3, cluster.Options{})
	w.mustSend("a")
	w.stop(1)
	w.diverge(1, 0, "b", "c", "d", "e")
	w.failover()
	w.mustSend("f")
	w.start(1)
	s, err := w.Status(flights0)
	require.NoError(t, err)
	assert.Equal(t, int64(-3), s.Replicas[0].Lag, "ahead by its unreplicated records")
	assert.False(t, s.Replicas[0].InSync)
	var d *node.ReplicaDivergenceError
	require.ErrorAs(t, w.CatchUp(t.Context(), flights0, 1), &d)
	assert.Equal(t, int64(1), d.Offset)
	w.recover(1)
	assert.Equal(t, []string{"a", "f"}, w.values(1))
}

func TestScheduleEqualLengthDifferentContent(t *testing.T) {
	w := newTestCluster(t, 3, cluster.Options{})
	w.mustSend("a")
	w.stop(1, 2, 3)
	w.diverge(2, 0, "x")
	w.diverge(3, 0, "y")
	w.start(2, 3)
	// Brokers 2 and 3 have conflicting records. The failover must fail, because the controller cannot tell which log is
	// correct.
	var d *node.ReplicaDivergenceError
	_, err := w.Failover(t.Context(), flights0)
	require.ErrorAs(t, err, &d)
	assert.Equal(t, []any{replica.BrokerID(2), replica.BrokerID(3), int64(1)}, []any{d.Leader, d.Follower, d.Offset})
	a, err := w.Assignment(flights0)
	require.NoError(t, err)
	assert.Equal(t, replica.BrokerID(1), a.Leader, "the recorded leader stays")
	w.stop(3) // resolve the conflict by hand: stop one of the two divergent replicas
	assert.Equal(t, replica.BrokerID(2), w.failover().New)
	w.start(1, 3)
	w.recover(1)
	w.recover(3)
	assert.Equal(t, []string{"a", "x"}, w.values(3))
}

// Simulates a cluster-wide power failure after each disk operation of a recovery, then runs recovery again on the
// surviving state.
func TestScheduleCrashDuringTruncationAndCopying(t *testing.T) {
	w := newTestCluster(t, 3, cluster.Options{})
	w.mustSend("a", "b")
	w.stop(1)
	w.diverge(1, 0, "lost 1", "lost 2")
	w.failover()
	w.mustSend("c", "d", "e")
	w.start(1)
	rng := rand.New(rand.NewPCG(5, 5))
	states, points := 0, 0
	var mu sync.Mutex
	w.disk.After = func(op vfs.Op) {
		if !strings.Contains(op.Name, "broker-000001") {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		points++
		for c := range w.disk.Crashes(3, rng) {
			states++
			if !checkRecovers(w, c.FS, fmt.Sprintf("after %v: %s", op, c.What)) {
				return
			}
		}
	}
	w.recover(1)
	w.disk.After = nil
	assert.Equal(t, []string{"a", "b", "c", "d", "e"}, w.values(1))
	assert.Greater(t, points, 10)
	t.Logf("%d points, %d states", points, states)
}

func checkRecovers(w *testCluster, disk *vfs.Mem, what string) bool {
	c := w.reopen(disk)
	defer c.Close()
	want := []string{"a", "b", "c", "d", "e"}
	c.start(1, 2, 3)
	if err := c.Recover(w.t.Context(), flights0, 1); !assert.NoError(w.t, err, what) {
		return false
	}
	return assert.Equal(w.t, want, c.values(1), what) && assert.Equal(w.t, want, c.values(2), what) && assert.NoError(w.t, c.send("f"), what)
}

func TestScheduleCorruptFollower(t *testing.T) {
	w := newTestCluster(t, 3, cluster.Options{})
	w.mustSend("a", "b", "c")
	dir := filepath.Join("root", "broker-000002", "topics", "flights", "partition-000000")
	w.stop(2)
	w.disk.Edit(filepath.Join(dir, "00000000000000000000.log"), func(b []byte) []byte { b[70] ^= 1; return b })
	// After a clean shutdown, corruption is detected only when the log is read.
	w.start(2)
	w.mustSend("d")
	var d *node.ReplicaDivergenceError
	err := w.CatchUp(t.Context(), flights0, 2)
	require.Error(t, err)
	assert.False(t, errors.As(err, &d), "corruption is not divergence")
	assert.Regexp(t, "is corrupt", err.Error())

	// Failover skips the corrupt replica.
	w.stop(1)
	next, err := w.Failover(t.Context(), flights0)
	require.NoError(t, err)
	assert.EqualValues(t, 3, next.New)
	w.start(1)

	// Delete the corrupt files, as an administrator would. Recovery then copies the log from the leader again.
	w.stop(2)
	names, err := w.disk.ReadDir(dir)
	require.NoError(t, err)
	for _, name := range names {
		require.NoError(t, w.disk.Remove(filepath.Join(dir, name)))
	}
	w.start(2)
	s, err := w.Status(flights0)
	require.NoError(t, err)
	var missing *node.MissingReplicaError
	require.ErrorAs(t, s.Replicas[1].Problem, &missing, "it does not come back empty and in sync")
	w.stop(1, 3)
	var none *controller.NoEligibleReplicaError
	_, err = w.Failover(t.Context(), flights0)
	require.ErrorAs(t, err, &none)
	w.start(1, 3)
	w.recover(2)
	assert.Equal(t, []string{"a", "b", "c", "d"}, w.values(2))
	w.mustSend("e")
}

func TestScheduleCorruptionAfterCrashKeepsReplicaOffline(t *testing.T) {
	w := newTestCluster(t, 2, cluster.Options{})
	w.mustSend("a", "b", "c")
	killed := w.disk.Kill()
	killed.Edit(filepath.Join("root", "broker-000002", "topics", "flights", "partition-000000", "00000000000000000000.log"),
		func(b []byte) []byte { b[70] ^= 1; return b })
	w = w.reopen(killed)
	w.start(1, 2)
	s, err := w.Status(flights0)
	require.NoError(t, err)
	var corrupt *node.CorruptReplicaError
	require.ErrorAs(t, s.Replicas[1].Problem, &corrupt)
	assert.False(t, s.Replicas[1].Known)
	require.ErrorAs(t, w.Recover(t.Context(), flights0, 2), &corrupt, "recovery does not overwrite a corrupt log")
}

func TestScheduleMetadataWrittenAndLeaderDeadBeforeItsFirstWrite(t *testing.T) {
	w := newTestCluster(t, 3, cluster.Options{})
	w.mustSend("a")
	w.stop(1)
	assert.Equal(t, replica.BrokerID(2), w.failover().New)
	w.stop(2)
	f := w.failover()
	assert.Equal(t, []any{replica.BrokerID(3), int32(2), int64(1)}, []any{f.New, f.LeaderEpoch, f.LogEndOffset})
	w.mustSend("b")
	w.start(2, 1)
	w.recover(2)
	w.recover(1)
	assert.Equal(t, []string{"a", "b"}, w.values(1))
	assert.Equal(t, []string{"a", "b"}, w.values(2))
}

func isMeta(op vfs.Op) bool {
	return strings.Contains(op.Name, metadata.LogName)
}

// Each disk operation on the metadata log is made to fail in turn, once or permanently. The failover must be atomic,
// both in memory and after a restart.
func TestScheduleMetadataWriteFailsMidway(t *testing.T) {
	for _, repaired := range []bool{true, false} {
		for k := 1; ; k++ {
			w := newTestCluster(t, 3, cluster.Options{})
			w.mustSend("a")
			w.stop(1)
			n, failing := 0, true
			w.disk.Before = func(op vfs.Op) error {
				if !failing || !isMeta(op) {
					return nil
				}
				n++
				if n == k || n > k && !repaired {
					return syscall.EIO
				}
				return nil
			}
			_, err := w.Failover(t.Context(), flights0)
			if n < k {
				require.NoError(t, err)
				require.Greater(t, k, 3, "write, fsync, and sync mark")
				break
			}
			// The failover may succeed despite the injected disk error, if the leader change was already on disk by then.
			succeeded := err == nil
			if !succeeded {
				require.ErrorIs(t, err, syscall.EIO, "k=%d", k)
			}
			now, err := w.Assignment(flights0)
			require.NoError(t, err)
			assert.Equal(t, succeeded, now.Leader == 2, "k=%d", k)
			if !succeeded {
				var down *cluster.BrokerDownError
				require.ErrorAs(t, w.send("x"), &down)
			}
			for _, disk := range []*vfs.Mem{w.disk.Kill(), w.disk.LosePower()} {
				r := w.reopen(disk)
				a, err := r.Assignment(flights0)
				require.NoError(t, err, "k=%d", k)
				if repaired || succeeded {
					assert.Equal(t, now.Leader, a.Leader, "k=%d: the reported outcome survives a restart", k)
				}
				r.start(1, 2, 3)
				if a.Leader == 2 {
					r.recover(1)
				}
				r.mustSend("b")
				assert.Equal(t, []string{"a", "b"}, r.values(1))
			}
			failing = false
			if !succeeded {
				w.failover()
			}
			w.mustSend("b")
		}
	}
}

// A disk error leaves it unknown whether an ISR expansion was saved. If it was, the added replica can be elected
// leader. Writes must therefore reach that replica before they are acknowledged.
func TestScheduleISRExpansionWithUnknownOutcome(t *testing.T) {
	w := newTestCluster(t, 3, cluster.Options{})
	w.mustSend("a")
	w.stop(1)
	w.failover()
	w.mustSend("b")
	w.start(1)
	written := false
	w.disk.Before = func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && isMeta(op) && !written {
			written = true
			return nil
		}
		if written && isMeta(op) {
			return syscall.EIO
		}
		return nil
	}
	err := w.Recover(t.Context(), flights0, 1)
	require.ErrorContains(t, err, "could not be added to the ISR")
	w.stop(1)
	var re *node.ReplicationError
	require.ErrorAs(t, w.send("c"), &re)
	assert.Contains(t, re.Failed, replica.BrokerID(1))
	w.disk.Before = nil
	w.start(1)
	w.recover(1)
	w.mustSend("d")
	assert.Equal(t, []string{"a", "b", "c", "d"}, w.values(1))
}

// An ISR expansion reaches the disk although its write fails, and a second attempt fails before it writes anything.
// After a restart, the added replica is in the ISR and can be elected, so it must have every acknowledged record.
func TestScheduleISRExpansionFailsTwice(t *testing.T) {
	w := newTestCluster(t, 2, cluster.Options{})
	w.mustSend("a")
	w.stop(1)
	w.failover()
	w.start(1)
	written := false
	w.disk.Before = func(op vfs.Op) error {
		if isMeta(op) && written {
			return syscall.EIO
		}
		written = written || isMeta(op) && op.Kind == vfs.OpWrite
		return nil
	}
	for range 2 {
		require.ErrorContains(t, w.Recover(t.Context(), flights0, 1), "could not be added to the ISR")
	}
	w.stop(1)
	err := w.send("b")

	restarted := w.reopen(w.disk.Kill())
	restarted.start(1)
	require.Equal(t, replica.BrokerID(1), restarted.failover().New)
	require.Equal(t, []string{"a"}, restarted.values(1))
	require.ErrorAs(t, err, new(*node.ReplicationError), "b was lost, so it must not have been acknowledged")
}

func TestScheduleLastISRMemberLost(t *testing.T) {
	w := newTestCluster(t, 2, cluster.Options{})
	w.mustSend("a")
	w.stop(2)
	var re *node.ReplicationError
	require.ErrorAs(t, w.send("b"), &re)
	w.stop(1)
	w.start(2)
	w.failover() // broker 2 can be elected: it is in the ISR, and the only record it lacks was never acknowledged
	w.mustSend("c")
	w.stop(2)
	w.start(1)
	var none *controller.NoEligibleReplicaError
	_, err := w.Failover(t.Context(), flights0)
	require.ErrorAs(t, err, &none)
	var down *cluster.BrokerDownError
	require.ErrorAs(t, w.send("d"), &down, "no leader rather than a wrong one")
	require.ErrorAs(t, w.Recover(t.Context(), flights0, 1), &down)
	w.start(2)
	w.recover(1)
	assert.Equal(t, []string{"a", "c"}, w.values(1))
}

func TestScheduleRecoveryDuringWrites(t *testing.T) {
	w := newTestCluster(t, 3, cluster.Options{})
	w.mustSend("a")
	w.stop(1)
	w.diverge(1, 0, "lost")
	w.failover()
	w.start(1)
	stop := make(chan struct{})
	var writers sync.WaitGroup
	var mu sync.Mutex
	acknowledged := map[int64]string{}
	for i := range 4 {
		writers.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				value := fmt.Sprintf("%d-%d", i, n)
				at, err := w.Append(t.Context(), flights0, record.Record{Value: []byte(value)})
				if !assert.NoError(t, err) {
					return
				}
				mu.Lock()
				acknowledged[at.Offset] = value
				mu.Unlock()
			}
		})
	}
	w.recover(1)
	close(stop)
	writers.Wait()
	w.mustSend("last")
	for id := 1; id <= 3; id++ {
		got := w.values(id)
		for offset, value := range acknowledged {
			require.Equal(t, value, got[offset], "broker %d, offset %d", id, offset)
		}
		assert.Equal(t, w.values(2), got)
	}
}

func TestScheduleEveryBrokerRestartedAtOnce(t *testing.T) {
	for _, how := range []struct {
		name string
		disk func(*vfs.Mem) *vfs.Mem
	}{{"killed", (*vfs.Mem).Kill}, {"power failure", (*vfs.Mem).LosePower}} {
		t.Run(how.name, func(t *testing.T) {
			w := newTestCluster(t, 3, cluster.Options{})
			w.mustSend("a", "b", "c")
			w = w.reopen(how.disk(w.disk))
			w.start(3, 1, 2)
			w.mustSend("d")
			for id := 1; id <= 3; id++ {
				assert.Equal(t, []string{"a", "b", "c", "d"}, w.values(id))
			}
			a, err := w.Assignment(flights0)
			require.NoError(t, err)
			assert.Equal(t, int32(1), a.LeaderEpoch, "a restart bumps the leader epoch")
		})
	}
}

// A stalled fsync in one partition does not block others.
func TestWritesToOnePartitionDoNotWaitForAnother(t *testing.T) {
	w := newTestCluster(t, 2, cluster.Options{})
	require.NoError(t, w.CreateTopic("other", 2, 2))
	release, entered := make(chan struct{}), make(chan struct{})
	var once sync.Once
	w.disk.After = func(op vfs.Op) {
		if strings.Contains(op.Name, "flights") && op.Kind == vfs.OpSync {
			once.Do(func() { close(entered) })
			<-release
		}
	}
	stuck := make(chan error)
	go func() { stuck <- w.send("slow") }()
	<-entered
	for id := range 2 {
		_, err := w.Append(t.Context(), cluster.Partition{Topic: "other", ID: id}, record.Record{Value: []byte("fast")})
		require.NoError(t, err)
	}
	close(release)
	require.NoError(t, <-stuck)
}
