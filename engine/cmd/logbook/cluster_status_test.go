package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
)

func TestClusterStatusWithoutAQuorum(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	c.Cut(1, 2)
	c.Crash(3)
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		out, _, _ := run(t, "", "cluster", "status", "-b", c.Server(1).Address())
		assert.Regexp(collect, `none is active.*\n.*\n1 .* (alive|fenced) .*\n2 .* (alive|fenced) .*\n3 .* does not answer .*\nno active controller`, out)
		out, _, _ = run(t, "", "cluster", "status", "-b", c.Server(1).Address(), "--json")
		assert.Regexp(collect, `"alive":true.*"alive":true.*"alive":false`, out)
	}, time.Minute, 200*time.Millisecond)
}

func TestClusterStatusThroughABrokerWithoutAController(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	c.Cut(1, 2)
	c.Cut(1, 3)
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		require.Zero(collect, c.Server(1).Service().ControllerID())
		out, _, _ := run(t, "", "cluster", "status", "-b", c.Server(1).Address())
		assert.Regexp(collect, `active controller [23];.*\n.*\n1 .* fenced `, out)
	}, time.Minute, 200*time.Millisecond)
}
