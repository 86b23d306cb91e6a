package service_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

func firstAlive(c *service.Config) { c.Controller, c.MinInSync = "first-alive", 2 }

// diskFull returns a fault hook that fails writes under dir.
func diskFull(dir string) func(vfs.Op) error {
	return func(op vfs.Op) error {
		if strings.HasPrefix(op.Name, dir) && (op.Kind == vfs.OpWrite || op.Kind == vfs.OpCreate) {
			return syscall.ENOSPC
		}
		return nil
	}
}

const flightsDir = "data/topics/flights"

// awaitLeader waits until all live brokers agree on a leader with the given ISR.
func (b *brokers) awaitLeader(p service.Partition, isr ...service.BrokerID) service.BrokerID {
	b.t.Helper()
	var leader service.BrokerID
	b.runUntil(fmt.Sprint("a leader with ", isr, " in sync"), func() bool {
		leader = replica.None
		for id, s := range b.all {
			if b.down[id] {
				continue
			}
			a, _ := s.Image().Assignment(p)
			if leader == replica.None {
				leader = a.Leader
			}
			if a.Leader == replica.None || a.Leader != leader {
				return false
			}
		}
		st, _ := b.all[leader].Image().Assignment(p)
		return slices.Equal(st.ISR, isr)
	})
	return leader
}

// advance runs the cluster for d of virtual time.
func (b *brokers) advance(d time.Duration) {
	for end := b.now.Add(d); b.now.Before(end); {
		b.step()
	}
}

// write produces a value through the given broker, retrying until it succeeds. It may write duplicates.
func (b *brokers) write(id service.BrokerID, p service.Partition, value string) {
	b.t.Helper()
	b.runUntil("broker leads", func() bool { _, err := b.produce(id, p, value); return err == nil })
}

// read reads everything from a partition's leader.
func (b *brokers) read(p service.Partition) (out []string) {
	b.t.Helper()
	leader := b.leader(1, p)
	for from := int64(0); ; {
		f := b.fetch(leader, service.Fetch{Partitions: []service.FetchPartition{{Partition: p, Offset: from, MaxBytes: 1 << 20}}})[0]
		if f.Next == from {
			return out
		}
		out, from = append(out, values(b.t, f)...), f.Next
	}
}

// A leader with a full disk hands over to an in-sync replica. When space is available again, it reopens its log and
// becomes a follower.
func TestFullDiskCausesFailover(t *testing.T) {
	b := start(t, 3, firstAlive)
	b.createTopic("flights", 1, 3)
	old := b.awaitLeader(flights, 1, 2, 3)
	_, err := b.produce(old, flights, "a")
	require.NoError(t, err)

	b.disks[old].Before = diskFull(flightsDir)
	_, err = b.produce(old, flights, "b")
	assert.Equal(t, failure.Unavailable, requireFailure(t, err).Code)
	began := b.now
	rest := slices.DeleteFunc([]service.BrokerID{1, 2, 3}, func(id service.BrokerID) bool { return id == old })
	next := b.awaitLeader(flights, rest...)
	require.NotEqual(t, old, next)
	assert.Less(t, b.now.Sub(began), 5*time.Second)
	b.write(next, flights, "c")
	assert.Equal(t, []service.Partition{flights}, b.all[old].Unusable())

	b.disks[old].Before = nil
	b.awaitLeader(flights, 1, 2, 3)
	assert.Empty(t, b.all[old].Unusable())
	assert.Equal(t, []string{"a", "c"}, slices.Compact(b.read(flights)), "the rejected record must not appear")
}

// A single broker rejects writes while its disk is full, and accepts them again once space is available.
func TestFullDiskRecoversWithoutRestart(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	_, err := b.produce(1, flights, "a")
	require.NoError(t, err)
	b.disks[1].Before = diskFull(flightsDir)
	for range 3 {
		_, err = b.produce(1, flights, "b")
		assert.Equal(t, failure.Unavailable, requireFailure(t, err).Code)
	}
	b.advance(20 * time.Second)
	_, err = b.produce(1, flights, "b")
	assert.Equal(t, failure.Unavailable, requireFailure(t, err).Code, "the disk is still full")
	assert.Equal(t, []string{"a"}, b.read(flights), "and all that was acknowledged can be read")

	b.disks[1].Before = nil
	b.runUntil("the log is open again", func() bool { return len(b.all[1].Unusable()) == 0 })
	b.write(1, flights, "c")
	assert.Equal(t, []string{"a", "c"}, slices.Compact(b.read(flights)))
}

func TestFailedReplicaOpenIsRetried(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 3, 1)
	_, err := b.produce(1, flights, "a")
	require.NoError(t, err)
	require.NoError(t, b.close(1))
	b.disks[1] = b.disks[1].Kill()
	lock := flightsDir + "/partition-000000/lock"
	f, err := b.disks[1].Open(lock)
	require.NoError(t, err)
	require.NoError(t, errors.Join(f.Truncate(0), f.Close()), "clearing the lock file")
	holder, err := b.disks[1].Lock(lock) // hold the log's lock file, so that the broker cannot open the log
	require.NoError(t, err)
	b.open(1)
	assert.Equal(t, []service.Partition{flights}, b.all[1].Unusable())
	require.NoError(t, holder.Close())
	b.runUntil("the log is open", func() bool { return len(b.all[1].Unusable()) == 0 })
	b.write(1, flights, "b")
	assert.Equal(t, []string{"a", "b"}, b.read(flights))
}

// Writes fail if a log's files are deleted while the broker runs.
func TestDeletedDirectoryIsDetected(t *testing.T) {
	b := start(t, 3, firstAlive)
	b.createTopic("flights", 1, 3)
	old := b.awaitLeader(flights, 1, 2, 3)
	_, err := b.produce(old, flights, "a")
	require.NoError(t, err)
	for _, f := range b.disks[old].Files(flightsDir) {
		require.NoError(t, b.disks[old].Remove(f))
	}
	_, err = b.produce(old, flights, "b")
	assert.Equal(t, failure.Unavailable, requireFailure(t, err).Code, "writes to unlinked files must not be acknowledged")
	rest := slices.DeleteFunc([]service.BrokerID{1, 2, 3}, func(id service.BrokerID) bool { return id == old })
	next := b.awaitLeader(flights, rest...)
	b.write(next, flights, "c")
	b.advance(10 * time.Second)
	st, err := await(b, "a status", func(done func(service.PartitionStatus, error)) { b.all[next].PartitionStatus(flights, done) })
	require.NoError(t, err)
	for _, r := range st.Replicas {
		if r.Broker == old {
			assert.Contains(t, r.Report.Problem, "is missing")
		}
	}
	_, err = await(b, "a recovery", func(done func(int, error)) { b.all[old].Recover(flights, func(err error) { done(0, err) }) })
	require.NoError(t, err)
	b.awaitLeader(flights, 1, 2, 3)
	assert.Equal(t, []string{"a", "c"}, slices.Compact(b.read(flights)))
}
