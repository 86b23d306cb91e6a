package node_test

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// An append that specifies an old leader epoch is fenced.
func TestAppendInAnEpoch(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	try := func(epoch int32) (err error) {
		b, berr := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte("x")}}, record.Encoding{Timestamp: time.Unix(1e9, 0)}, commitlog.Limits{})
		require.NoError(t, berr)
		w.nodes[1].Append(p, replica.AllInSync, epoch, b, func(_ commitlog.Appended, e error) { err = e })
		w.run()
		return err
	}
	require.NoError(t, try(1))
	w.assign(1, 2, 1, 2)
	require.ErrorIs(t, try(1), replica.ErrLeadershipLost)
	require.NoError(t, try(2))
	assert.Equal(t, "xx", w.localValues(1))
}

// With concurrent appends and role changes, no call hangs, no offset is assigned twice, and every acknowledged record
// is at its reported offset.
func TestAppendsDuringRoleChanges(t *testing.T) {
	n, err := node.Open(node.Options{
		ID: 1, Dir: "data", Log: commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 16 << 10},
		Propose: func(topic.Partition, replica.Assignment) {},
		Send:    func(topic.Partition, replica.Message) error { return errors.New("no peers") },
	})
	require.NoError(t, err)
	require.NoError(t, n.Create(p))
	assign := func(version int64) {
		n.Assign(p, replica.Assignment{Version: version, Leader: 1, LeaderEpoch: int32(version), Replicas: []replica.BrokerID{1}, ISR: []replica.BrokerID{1}})
	}
	assign(1)
	n.Flush(p)
	var writers sync.WaitGroup
	var mu sync.Mutex
	at := map[int64]string{}
	for w := range 8 {
		writers.Go(func() {
			for i, acknowledged := 0, 0; acknowledged < 20; i++ {
				v := fmt.Sprintf("%d/%d", w, i)
				b, err := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte(v)}}, record.Encoding{Timestamp: time.Unix(1e9, 0)}, commitlog.Limits{})
				if !assert.NoError(t, err) {
					return
				}
				got, err := n.AppendAndWait(t.Context(), p, replica.Quorum, b)
				if err != nil {
					continue // appends are expected to fail while the test changes the leader
				}
				mu.Lock()
				assert.NotContains(t, at, got.BaseOffset)
				at[got.BaseOffset] = v
				mu.Unlock()
				acknowledged++
			}
		})
	}
	for version := int64(2); version < 60; version++ {
		assign(version)
		n.Flush(p)
	}
	writers.Wait()
	assert.NotEmpty(t, at)
	for r, err := range n.LocalRecords(p) {
		require.NoError(t, err)
		if v, ok := at[r.Offset]; ok {
			require.Equal(t, v, string(r.Value))
			delete(at, r.Offset)
		}
	}
	assert.Empty(t, at, "acknowledged records are missing from the log")
	require.NoError(t, n.Close())
}

// A completed append must not stay reachable, because it would pin the buffer of its whole produce request.
func TestCompletedAppendsAreGarbageCollected(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1)
	var sent []weak.Pointer[[1 << 10]byte]
	for range 20 {
		func() {
			request := new([1 << 10]byte)
			sent = append(sent, weak.Make(request))
			b, err := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte("x")}}, record.Encoding{Timestamp: time.Unix(1e9, 0)}, commitlog.Limits{})
			require.NoError(t, err)
			w.nodes[1].Append(p, replica.OnLeader, node.AnyEpoch, b, func(_ commitlog.Appended, err error) {
				request[0] = 1
				assert.NoError(t, err)
			})
		}()
	}
	w.run()
	runtime.GC()
	kept := 0
	for _, request := range sent {
		if request.Value() != nil {
			kept++
		}
	}
	assert.Zero(t, kept)
	runtime.KeepAlive(w)
}

func TestAppendTimeFollowsACorrectedClock(t *testing.T) {
	w := newPair(t)
	w.assign(1, 1, 1, 2)
	began := time.Unix(1e9, 0)
	for _, c := range []struct {
		name               string
		clock, stamp, want time.Duration
	}{
		{"ahead", 10 * time.Minute, 10 * time.Minute, 10 * time.Minute},
		{"overtaken during a long stall", 10 * time.Minute, 0, 10 * time.Minute},
		{"set back a little", 9 * time.Minute, 9 * time.Minute, 10 * time.Minute},
		{"corrected", time.Minute, time.Minute, time.Minute},
		{"overtaken afterwards", time.Minute, time.Second, time.Minute},
	} {
		w.elapsed = c.clock
		encoding := record.Encoding{Timestamp: began}
		b, err := commitlog.NewBatch(record.V2, []record.Record{{}}, encoding, commitlog.Limits{})
		require.NoError(t, err)
		b.Stamp(began.Add(c.stamp))

		var got time.Time
		options := node.AppendOptions{InTimeOrder: true}
		w.nodes[1].AppendWith(p, replica.OnLeader, b, options, func(at commitlog.Appended, err error) {
			assert.NoError(t, err)
			got = at.Timestamp
		})
		w.run()
		assert.Equal(t, c.want, got.Sub(began), c.name)
	}
}
