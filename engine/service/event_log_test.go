package service_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/replica"
	"logbook/engine/service"
)

func TestSurvivorLogsClusterChanges(t *testing.T) {
	var log strings.Builder
	b := start(t, 3, func(c *service.Config) {
		c.Controller = "quorum"
		if c.ID == 3 {
			c.Log.Logger = slog.New(slog.NewTextHandler(&log, nil))
		}
	})
	b.runUntil("the brokers are ready", func() bool { return b.all[1].CaughtUp() && b.all[2].CaughtUp() && b.all[3].CaughtUp() })
	b.createTopic("flights", 2, 3)
	assert.NotContains(t, log.String(), "level=WARN")
	expect := func(lines ...string) {
		for _, line := range lines {
			b.runUntil(line, func() bool { return strings.Contains(log.String(), line) })
		}
	}
	b.kill(1)
	expect(`WARN msg="broker fenced" broker=3 peer=1`,
		`msg="partition leader elected" broker=3 partition=flights/0 epoch=1 isr="[2 3]" leader=2 unclean=false`,
		`WARN msg="ISR shrank" broker=3 partition=flights/1`)

	b.kill(2)
	expect(`WARN msg="controller quorum lost"`)
	for end := b.now.Add(70 * time.Second); b.now.Before(end); {
		b.step()
	}
	assert.Equal(t, 2, strings.Count(log.String(), "controller quorum lost"), "one line a minute")

	log.Reset()
	b.open(1)
	expect("active controller elected", "controller quorum restored", `msg="broker unfenced" broker=3 peer=1`, "ISR expanded")
}

// When a partition is reassigned, its new broker has no data for it yet. The broker must not report the replica as
// missing.
func TestReassignmentLogsNoLostReplica(t *testing.T) {
	var log strings.Builder
	b := start(t, 3, func(c *service.Config) {
		c.Controller, c.Log.Logger = "quorum", slog.New(slog.NewTextHandler(&log, nil))
	})
	b.runUntil("the brokers are ready", func() bool { return b.all[1].CaughtUp() && b.all[2].CaughtUp() && b.all[3].CaughtUp() })
	b.createTopic("flights", 1, 1)
	p := service.Partition{Topic: "flights"}
	for _, to := range []service.BrokerID{2, 3, 2} {
		b.all[1].Reassign(p, []service.BrokerID{to}, func(err error) { assert.NoError(t, err) })
		b.runUntil("the partition has moved", func() bool {
			a, _ := b.all[1].Image().Assignment(p)
			return a.Leader == to && a.Target == nil
		})
	}
	assert.Contains(t, log.String(), "creating a newly assigned replica")
	assert.NotContains(t, log.String(), "missing")
}

func TestTruncatingCommittedRecordsIsAnError(t *testing.T) {
	for _, committed := range []bool{true, false} {
		var log strings.Builder
		b := &repairScenario{brokers: startWithFailover(t, func(c *service.Config) {
			c.Controller = "quorum"
			c.MinInSync = 1
			c.Acks = replica.OnLeader
			c.Log.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})}
		b.createTopic("flights", 1, 2)
		unclean := map[string]*string{"unclean.leader.election.enable": new("true")}
		require.NoError(t, b.changeTopic(controller.TopicChange{Name: "flights", Settings: unclean}))
		b.writeNext()
		b.advance(time.Second)

		leader := b.assignment().Leader
		follower := b.successor(flights)
		b.kill(follower)
		b.writeNext()
		if committed {
			b.advance(5 * time.Second) // the follower leaves the ISR
		}

		b.kill(leader)
		b.open(follower)
		b.advance(10 * time.Second)
		b.open(leader)
		b.requireReplicasHold(b.written[:1])

		assert.Contains(t, log.String(), `level=WARN msg="truncating the replica`)
		isError := strings.Contains(log.String(), `level=ERROR msg="truncating committed records"`)
		assert.Equal(t, committed, isError)
	}
}

func TestMissedCreationOfATopicIsNoProblem(t *testing.T) {
	var log strings.Builder
	b := startSettled(t, 3, "quorum", func(c *service.Config) {
		if c.ID == 3 {
			c.Log.Logger = slog.New(slog.NewTextHandler(&log, nil))
		}
	})
	b.kill(3)
	b.advance(3 * time.Second)
	b.createTopic("flights", 3, 3)
	b.fill(b.leader(1, flights), 2)

	log.Reset()
	b.open(3)
	b.advance(5 * time.Second)
	assert.Equal(t, 2, b.countOwn(3, flights))
	assert.NotContains(t, log.String(), "level=ERROR")
	assert.NotContains(t, log.String(), "quarantined")
}
