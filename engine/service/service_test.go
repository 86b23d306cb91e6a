package service_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/replica"
	"logbook/engine/service"
)

// Close completes every pending request exactly once.
func TestCloseCompletesPendingRequests(t *testing.T) {
	b := start(t, 3, func(c *service.Config) { c.Acks = replica.AllInSync })
	b.createTopic("flights", 1, 3)
	leader := b.leader(1, flights)
	b.mute = true
	var wrote reply[service.Produced]
	b.all[leader].Produce(service.Produce{Topic: "flights", Batch: b.batch("x")}, wrote.set)
	var read reply[[]service.Fetched]
	q := service.Fetch{Partitions: []service.FetchPartition{{Partition: flights}}, MaxWait: time.Minute}
	b.all[leader].Fetch(q, func(f []service.Fetched) { read.set(f, nil) })
	b.runUntil("all work is done", func() bool { return len(b.queue) == 0 })
	require.Zero(t, wrote.done+read.done, "both requests are pending")
	require.NoError(t, b.close(leader))
	assert.Equal(t, 1, wrote.done)
	require.Error(t, wrote.err)
	assert.Equal(t, 1, read.done)
	require.ErrorIs(t, b.all[leader].Close(), service.ErrClosed)
}

// A leader bumps its epoch when it restarts. It may have lost unsynced records, and the new epoch distinguishes the
// records that reuse their offsets.
func TestRestartedLeaderBumpsEpoch(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	_, err := b.produce(1, flights, "a")
	require.NoError(t, err)
	before, _ := b.all[1].Image().Assignment(flights)
	b.kill(1)
	b.open(1)
	b.runUntil("it has started", func() bool { _, err := b.all[1].Topics("flights"); return err == nil && len(b.queue) == 0 })
	after, _ := b.all[1].Image().Assignment(flights)
	assert.Equal(t, before.LeaderEpoch+1, after.LeaderEpoch)
	at, err := b.produce(1, flights, "b")
	require.NoError(t, err)
	assert.EqualValues(t, 1, at.BaseOffset)
}
