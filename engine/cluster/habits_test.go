package cluster_test

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/cluster"
	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/vfs"
)

// Tests the rules in package engine's comment.
func TestHabits(t *testing.T) {
	ctx := t.Context()
	p := cluster.Partition{Topic: "t"}
	errOf := func(_ any, err error) error { return err }
	opt := cluster.Options{Log: commitlog.Options{FS: vfs.NewMem(), MaxRecordBytes: 4 << 20}}
	opt.Choose = func(a replica.Assignment, reports []controller.Report) cluster.BrokerID {
		chosen := controller.Longest(a, reports)
		clear(a.Replicas)
		clear(a.ISR)
		clear(reports)
		return chosen
	}
	c, err := cluster.Open("", opt)
	require.ErrorContains(t, err, "path is empty")
	require.ErrorIs(t, c.Close(), cluster.ErrClosed)

	c, err = cluster.Open("data", opt)
	require.NoError(t, err)
	require.NoError(t, errors.Join(c.Start(1), c.Start(2), c.Start(3), c.CreateTopic("t", 1, 3)))
	require.NoError(t, errOf(c.Append(ctx, p, record.Record{Value: make([]byte, 2<<20)})))
	for r, err := range c.Records(p, 0) {
		require.NoError(t, err)
		require.Zero(t, r.Offset, "an append extended the loop")
		require.NoError(t, errOf(c.Append(ctx, p, r)))
	}

	done, cancel := context.WithCancel(ctx)
	cancel()
	assert.ErrorIs(t, errOf(c.Append(done, p, record.Record{})), context.Canceled)
	require.NoError(t, c.Stop(1))
	assert.ErrorIs(t, errOf(c.Failover(done, p)), context.Canceled)

	result, err := c.Failover(ctx, p)
	require.NoError(t, err)
	assert.EqualValues(t, 2, result.LogEndOffset)
	clear(result.ISR)
	for range 2 {
		a, err := c.Assignment(p)
		require.NoError(t, err)
		assert.Equal(t, []cluster.BrokerID{1, 2, 3}, a.Replicas)
		assert.Equal(t, []cluster.BrokerID{2, 3}, a.ISR)
		clear(a.Replicas)
		clear(a.ISR)
	}

	require.NoError(t, c.Close())
	for name, err := range map[string]error{
		"Append":   errOf(c.Append(ctx, p, record.Record{})),
		"Failover": errOf(c.Failover(ctx, p)),
		"Node":     errOf(c.Node(2)),
		"Recover":  c.Recover(ctx, p, 1),
		"Status":   errOf(c.Status(p)),
		"Stop":     c.Stop(2),
	} {
		assert.ErrorIs(t, err, cluster.ErrClosed, name)
	}
}

// t.Fatal ends its goroutine with runtime.Goexit, which runs the same deferred calls as a panic.
func TestCloseAfterObserveFails(t *testing.T) {
	for _, sequential := range []bool{true, false} {
		for _, kind := range []node.EventKind{node.Stored, node.Sent, node.Received, node.Outcome} {
			var armed atomic.Bool
			c, err := cluster.Open("data", cluster.Options{
				Sequential: sequential,
				Log:        commitlog.Options{FS: vfs.NewMem()},
				Observe: func(e node.Event) {
					if e.Kind == kind && armed.CompareAndSwap(true, false) {
						runtime.Goexit()
					}
				},
			})
			require.NoError(t, err)
			require.NoError(t, errors.Join(c.Start(1), c.Start(2), c.CreateTopic("t", 1, 2)))

			armed.Store(true)
			var caller sync.WaitGroup
			caller.Go(func() { c.Append(t.Context(), cluster.Partition{Topic: "t"}, record.Record{}) })
			caller.Wait()
			assert.False(t, armed.Load(), kind)
			assert.NoError(t, c.Close(), kind)
		}
	}
}
