package service_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/replica"
	"logbook/engine/service"
)

func (b *brokers) deleteRecords(id service.BrokerID, p service.Partition, below int64) (int64, error) {
	b.t.Helper()
	return await(b, "a deletion", func(done func(int64, error)) { b.all[id].DeleteRecords(p, below, done) })
}

// logStart returns the log start offset of a broker's replica of flights.
func (b *brokers) logStart(id service.BrokerID) int64 {
	for p, status := range b.all[id].Replicas() {
		if p == flights {
			return status.LogStartOffset
		}
	}
	return -1
}

// startWithRecords returns three brokers whose topic flights has three records, and its leader.
func startWithRecords(t *testing.T, edit func(*service.Config)) (*brokers, service.BrokerID) {
	b := start(t, 3, edit)
	b.createTopic("flights", 1, 3)
	for _, v := range []string{"a", "b", "c"} {
		b.put(flights, v)
	}
	return b, b.leader(1, flights)
}

func TestDeletionReachesTheFollowersBeforeItSucceeds(t *testing.T) {
	b, leader := startWithRecords(t, nil)
	began := b.now

	start, err := b.deleteRecords(leader, flights, 2)

	require.NoError(t, err)
	assert.EqualValues(t, 2, start)
	for id := range b.all {
		assert.EqualValues(t, 2, b.logStart(id), "broker %d", id)
	}
	assert.Less(t, b.now.Sub(began), 50*time.Millisecond, "it waits for no follower's long poll")
}

func TestDeletionFailsWhileAnElectableFollowerHasTheRecords(t *testing.T) {
	b, leader := startWithRecords(t, func(c *service.Config) {
		c.LagTimeout, c.UnreachableTimeout, c.FailAfter = time.Hour, time.Hour, 1000
	})

	b.mute = true
	_, err := b.deleteRecords(leader, flights, 2)
	require.ErrorIs(t, err, failure.Unavailable)

	b.mute = false
	b.runUntil("the deletion succeeds", func() bool {
		_, err := b.deleteRecords(leader, flights, 2)
		return err == nil
	})
}

func TestFollowerDeletesRecordsBeforeItRejoinsTheISR(t *testing.T) {
	b, leader := startWithRecords(t, nil)
	absent := service.BrokerID(3)
	require.NotEqual(t, absent, leader)
	inSync := func() bool {
		a, _ := b.all[leader].Image().Assignment(flights)
		return len(a.ISR) == 3
	}
	b.kill(absent)
	b.runUntil("the ISR shrinks", func() bool { return !inSync() })

	_, err := b.deleteRecords(leader, flights, 2)
	require.NoError(t, err)

	b.open(absent)
	b.runUntil("the follower rejoins", inSync)
	assert.EqualValues(t, 2, b.logStart(absent))
}

func TestDeletionRefusesTopicsThatHoldState(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	b.put(flights, "a")

	for _, tc := range []struct {
		policy string
		want   error
		start  int64
	}{{"compact", failure.BadRequest, 0}, {"compact,delete", nil, 1}} {
		settings := map[string]*string{"cleanup.policy": &tc.policy}
		require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Settings: settings}))

		_, err := b.deleteRecords(1, flights, 1)
		require.ErrorIs(t, err, tc.want, tc.policy)
		assert.Equal(t, tc.start, b.logStart(1), tc.policy)
	}

	_, err := await(b, "a coordinator", func(done func(replica.BrokerID, error)) {
		b.all[1].Coordinator().FindClassic("g", done)
	})
	require.NoError(t, err)
	_, err = b.deleteRecords(1, service.Partition{Topic: coordinator.GroupsTopic}, 1)
	require.ErrorIs(t, err, failure.BadRequest)
	assert.ErrorContains(t, err, "committed offsets")
}
