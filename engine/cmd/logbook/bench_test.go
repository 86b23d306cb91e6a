package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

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

	for acks, want := range map[string]kgo.Acks{"leader": kgo.LeaderAck(), "quorum": kgo.AllISRAcks()} {
		b, err := newBenchKafka(&globalFlags{brokers: "kafka://" + c.Bootstrap()}, acks)
		require.NoError(t, err)
		assert.Equal(t, want, b.(*benchKafka).c.OptValue(kgo.RequiredAcks))
		b.close()
	}
}

func TestBenchWritesToEveryPartition(t *testing.T) {
	for _, writers := range []int{1, 2, 6, 8} {
		nextPartition, used := (&benchCmd{writers: writers}).assignPartitions(6), map[int]bool{}
		for batch := range 24 {
			used[nextPartition(batch%writers)] = true
		}
		assert.Len(t, used, 6, "%d writers", writers)
	}
}
