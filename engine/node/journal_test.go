package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"sync"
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

// Acknowledged appends to many partitions survive a power failure because the broker's write-ahead journal is
// replayed.
func TestPowerFailsAfterAppendsToManyPartitions(t *testing.T) {
	disk := vfs.NewMem()
	disk.Flushes = true
	var all []topic.Partition
	for i := range 20 {
		all = append(all, topic.Partition{Topic: "t", ID: i})
	}
	open := func(disk *vfs.Mem) *node.Node {
		n, err := node.Open(node.Options{
			ID: 1, Dir: "data", Log: commitlog.Options{FS: disk, SegmentBytes: 4 << 10, Committer: commitlog.NewCommitter()},
			Send:    func(topic.Partition, replica.Message) error { return errors.New("no peers") },
			Propose: func(topic.Partition, replica.Assignment) {},
		})
		require.NoError(t, err)
		return n
	}
	n := open(disk)
	require.NoError(t, n.Create(all...))
	for _, p := range all {
		n.Assign(p, replica.Assignment{Version: 1, Replicas: []replica.BrokerID{1}, Leader: 1, LeaderEpoch: 1, ISR: []replica.BrokerID{1}})
	}
	for _, p := range all {
		for _, err := n.PartitionState(p); err != nil; _, err = n.PartitionState(p) { // poll until the node is the leader, because Assign is asynchronous
			runtime.Gosched()
		}
	}
	const each = 10
	var writers sync.WaitGroup
	for _, p := range all {
		writers.Go(func() {
			for i := range each {
				b, err := commitlog.NewBatch(record.V2, []record.Record{{Value: fmt.Append(nil, i)}}, record.Encoding{Timestamp: time.Unix(1e9, 0)}, commitlog.Limits{})
				if assert.NoError(t, err) {
					_, err = n.AppendAndWait(t.Context(), p, replica.AllInSync, b)
					assert.NoError(t, err)
				}
			}
		})
	}
	writers.Wait()
	crashed := disk.LosePower()
	require.NoError(t, n.Close())
	for _, left := range []*vfs.Mem{crashed, disk.Kill()} {
		n := open(left)
		n.OpenReplicas(all...)
		for _, p := range all {
			i := 0
			for r, err := range n.LocalRecords(p) {
				require.NoError(t, err, p)
				require.Equal(t, fmt.Sprint(i), string(r.Value), p)
				i++
			}
			require.Equal(t, each, i, p)
		}
		require.NoError(t, n.Close())
	}
}

// The broker's write-ahead journal is corrupted after a power failure. Each partition must then either have all its
// records or report corruption. A single flipped bit loses nothing, and a truncated journal keeps the node from
// opening.
func TestPowerFailureWithCorruptJournal(t *testing.T) {
	const name, each = "data/appends-0.journal", 10
	disk := vfs.NewMem()
	disk.Flushes = true
	require.NoError(t, disk.MkdirAll("data"))
	journal, err := vfs.OpenJournal(disk, "data", vfs.JournalOptions{PartBytes: 64 << 10})
	require.NoError(t, err)
	opt := commitlog.Options{FS: journal, SegmentBytes: 4 << 10, Committer: commitlog.NewCommitter()}
	var all []topic.Partition
	var logs []*commitlog.Log
	for i := range 8 {
		all = append(all, topic.Partition{Topic: "t", ID: i})
		l, err := commitlog.Open(topic.PartitionDir("data/topics/t", i), opt)
		require.NoError(t, err)
		logs = append(logs, l)
	}
	for i := range each {
		pending := make([]commitlog.Pending, len(logs)) // queue all appends before waiting, so that they share a flush
		for k, l := range logs {
			b, err := commitlog.NewBatch(record.V2, []record.Record{{Value: fmt.Append(nil, i)}}, record.Encoding{Timestamp: time.Unix(1e9, 0)}, commitlog.Limits{})
			require.NoError(t, err)
			pending[k], err = l.Begin(b)
			require.NoError(t, err)
		}
		for _, p := range pending {
			_, err := p.Wait()
			require.NoError(t, err)
		}
	}
	crashed := disk.LosePower()
	for _, l := range logs {
		require.NoError(t, l.Close())
	}
	require.NoError(t, journal.Close())

	whole, err := vfs.ReadFile(crashed, name, 1<<20)
	require.NoError(t, err)
	used := len(bytes.TrimRight(whole, "\x00"))
	last := bytes.LastIndex(whole[:used], []byte("LBJR"))
	require.Positive(t, last)
	for _, size := range []int{0, 7, 30, used / 2, last, last + 7, used - 1} {
		for _, parts := range [][]string{{name}, {name, "data/appends-1.journal"}} {
			disk := crashed.Kill()
			for _, part := range parts {
				disk.Edit(part, func(b []byte) []byte { return b[:size] })
			}
			opt := node.Options{
				ID: 1, Dir: "data", Log: commitlog.Options{FS: disk},
				Send: func(topic.Partition, replica.Message) error { return nil }, Propose: func(topic.Partition, replica.Assignment) {},
			}
			for range 2 { // open twice, to check that the first failure does not hide the truncation
				_, err := node.Open(opt)
				require.ErrorContains(t, err, name+" is truncated", "%v truncated to %d bytes", parts, size)
			}
		}
	}
	damaged := 0
	for i := range 60 {
		at, mask := i*used/60, []byte{1 << (i % 8)}
		// Even iterations flip one bit. Odd iterations corrupt three bytes, at a position before the journal's last record.
		if i%2 == 1 {
			at, mask = i*last/60, []byte{0xa5, 0x5a, 0xa5}
		}
		disk := crashed.Kill() // work on a copy of the crashed disk
		disk.Edit(name, func(b []byte) []byte {
			for k := range mask {
				b[at+k] ^= mask[k]
			}
			return b
		})
		n, err := node.Open(node.Options{
			ID: 1, Dir: "data", Log: commitlog.Options{FS: disk, SegmentBytes: 4 << 10},
			Send: func(topic.Partition, replica.Message) error { return nil }, Propose: func(topic.Partition, replica.Assignment) {},
		})
		if err != nil {
			require.Contains(t, err.Error(), name, "the error must name the journal")
			require.Len(t, mask, 3)
			continue
		}
		n.OpenReplicas(all...)
		for _, p := range all {
			count, refused := 0, false
			for r, err := range n.LocalRecords(p) {
				if _, refused = errors.AsType[*node.CorruptReplicaError](err); refused && len(mask) > 1 {
					damaged++
					break
				}
				require.NoError(t, err, "%s, from byte %d", p, at)
				require.Equal(t, fmt.Sprint(count), string(r.Value))
				count++
			}
			if !refused {
				require.Equal(t, each, count, "%s, from byte %d of %d, %x", p, at, used, mask)
			}
		}
		require.NoError(t, n.Close())
	}
	require.Positive(t, damaged)
}
