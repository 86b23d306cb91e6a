package service_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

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
	b.runUntil("the brokers are ready", func() bool { return b.all[1].Informed() && b.all[2].Informed() && b.all[3].Informed() })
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
	b.runUntil("the brokers are ready", func() bool { return b.all[1].Informed() && b.all[2].Informed() && b.all[3].Informed() })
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
