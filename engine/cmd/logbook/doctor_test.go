package main

import (
	"context"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The output of logbook doctor names the connection step that fails.
func TestDoctor(t *testing.T) {
	t.Parallel()
	const token = "a token of sixteen and more"
	a := startBroker(t, "--token", token, "--kafka-external-port", "0")
	here, errOut, code := run(t, "", "doctor", "--broker", a.address, "--token", token)
	assert.Zero(t, code, errOut)
	assert.Contains(t, here, "the token was accepted")
	assert.NotContains(t, here, "FAIL")
	assert.Regexp(t, "Kafka listener .* works", here)
	here, errOut, _ = run(t, "", "doctor", "--broker", "kafka://"+a.kafkaExternal, "--token", token)
	assert.Regexp(t, "Kafka listener .* works", here, errOut)
	refused := refusingAddress(t)
	b := startBroker(t, "--advertise", refused)
	// This broker advertises two wrong Kafka addresses: a port that does not speak the Kafka protocol, and another
	// cluster's port.
	misadvertised := startBroker(t, "--token", token, "--kafka-advertise", a.address, "--kafka-external-port", "0", "--kafka-external-advertise", a.kafkaExternal)
	for _, c := range []struct {
		step, output string
		args         []string
	}{
		{"port", "LOGBOOK_BROKER_PORT", []string{"--broker", refused}},
		{"TLS", "does not use TLS", []string{"--broker", a.address, "--tls"}},
		{"TLS files", syscall.ENOENT.Error(), []string{"--broker", a.address, "--tls-ca", "/none.pem"}},
		{"user", "--user", []string{"--broker", a.address, "--user", "alice", "--token", "x"}},
		{"protocol", "a Kafka protocol port", []string{"--broker", a.kafkaExternal}},
		{"Kafka listener", "LOGBOOK_KAFKA_ADVERTISE", []string{"--broker", misadvertised.address, "--token", token}},
		{"Kafka listener", "different cluster", []string{"--broker", "kafka://" + misadvertised.kafkaExternal, "--token", token}},
		{"advertised address", refused, []string{"--broker", b.address}},
	} {
		out, errOut, code := run(t, "", append([]string{"doctor", "--timeout", "30s"}, c.args...)...)
		assert.NotZero(t, code, c.step)
		assert.Regexp(t, "(?m)^FAIL  "+c.step+" .*"+c.output, out, c.step)
		assert.Contains(t, errOut, `step "`+c.step+`" failed`)
	}
}

func TestDoctorStopsAtFailedLookup(t *testing.T) {
	_, port, err := net.SplitHostPort(refusingAddress(t))
	require.NoError(t, err)
	d := doctor{
		o: &globalFlags{brokers: "localhost:" + port, timeout: time.Minute},
		lookupHost: func(_ context.Context, host string) ([]string, error) {
			return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
		},
	}
	d.runChecks(t.Context())
	require.Len(t, d.found, 1)
	assert.Equal(t, "name", d.found[0].Step)
	assert.False(t, d.found[0].OK)
	assert.Regexp(t, "lookup localhost: no such host.*/etc/hosts", d.found[0].Detail)
}
