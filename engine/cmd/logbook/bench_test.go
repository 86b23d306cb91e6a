package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
)

const shortBench = " --for 20ms --warm-up 0s"

func TestBenchUsesAddressAndCredentials(t *testing.T) {
	t.Parallel()
	const token = "a token of sixteen and more"
	c := kafkatest.Start(t, kafkatest.Options{Token: token})
	native := c.Server(1).Address()
	_, stderr, code := run(t, "secret\n", "user", "set", "alice", "--token", token, "-b", native)
	require.Zero(t, code, stderr)
	for _, tc := range []struct{ variable, flags string }{
		{native, "--acks 1"},
		{native, "--protocol kafka --acks -1"},
		{native, "--protocol kafka --acks 0"},
		{"kafka://" + c.Bootstrap() + "?sasl=scram-sha-256", ""},
		{refusingAddress(t), "--protocol kafka -b " + c.Bootstrap()},
	} {
		args := strings.Fields("bench --user alice --token secret --timeout 1m " + tc.flags + shortBench)
		out, code := runWithEnv(t, []string{"LOGBOOK_BROKERS=" + tc.variable}, args...)
		assert.Zero(t, code, "%v: %s", tc, out)
		assert.Contains(t, out, "end to end", tc)
	}
}

// The Kafka benchmark must honor --acks. Idempotence requires acks=all, so the test checks that the client sends no
// InitProducerId request with --acks 1.
func TestBenchKafkaAcks(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	c.DelayRequests(kafkatest.Requests{Type: "InitProducerId"}, time.Millisecond)
	bench := "bench --protocol kafka --timeout 1m -b " + c.Bootstrap() + shortBench
	_, stderr, code := run(t, "", strings.Fields(bench+" --acks 1")...)
	require.Zero(t, code, stderr)
	assert.Equal(t, 1, c.PendingFaults())
	c.Heal()
	_, stderr, code = run(t, "", strings.Fields(bench+" --acks some")...)
	assert.Equal(t, exitUsage, code, stderr)
}

func TestBenchOnATrimmedTopic(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"used": 1}})
	c.Produce("used", "first", "second")
	native := c.Server(1).Address()
	_, stderr, code := run(t, "", "topic", "trim", "used", "--before", "1", "-b", native)
	require.Zero(t, code, stderr)

	args := strings.Fields("bench used --size 8 --timeout 1m -b " + native + shortBench)
	_, stderr, code = run(t, "", args...)
	assert.Zero(t, code, stderr)
}

func TestBenchDeletesOnlyItsTemporaryTopic(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	native := c.Server(1).Address()
	for _, flags := range []string{"-b " + native, "one -b " + native, "two -b kafka://" + c.Bootstrap()} {
		_, stderr, code := run(t, "", strings.Fields("bench --size 8 --timeout 1m "+flags+shortBench)...)
		require.Zero(t, code, stderr)
	}

	topics, _, _ := run(t, "", "topic", "list", "-b", native)
	assert.Regexp(t, `(?s)\bone\b.*\btwo\b`, topics)
	assert.NotContains(t, topics, "bench-")
}

func TestBenchNotesOmittedBatches(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	for _, address := range []string{c.Server(1).Address(), "kafka://" + c.Bootstrap()} {
		args := strings.Fields("bench --rate 1e12 --timeout 1m --json -b " + address + shortBench)
		stdout, stderr, code := run(t, "", args...)
		require.Zero(t, code, stderr)

		assert.NotContains(t, stdout, "note")
		for _, row := range []string{"relay", "produce", "end to end"} {
			assert.Regexp(t, "note: "+row+`: \d+ of the batches .* percentiles omit them`, stderr)
		}
	}
}
