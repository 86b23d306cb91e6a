package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestKafkaURLTakesFlags(t *testing.T) {
	o := globalFlags{brokers: "KAFKA://a, [::1]:1/?sasl=plain", user: "alice", token: "p@ss/?", tls: true}
	u, err := o.kafkaURL()
	require.NoError(t, err)
	assert.Equal(t, "kafka://alice:p%40ss%2F%3F@a:9092,[::1]:1?sasl=plain&tls=true", u.String())
}

func TestInvalidKafkaParametersAreRejected(t *testing.T) {
	for query, want := range map[string]string{"sasl=gssapi": "sasl=gssapi", "tsl=true": "tsl", "tls=true;sasl=plain": "malformed"} {
		_, err := (&globalFlags{brokers: "kafka://" + refusingAddress(t) + "?" + query}).kafkaOptions()
		assert.ErrorContains(t, err, want)
	}
}

// A printed command has such an address, and may be pasted without its password.
func TestKafkaUserNeedsAPassword(t *testing.T) {
	host := refusingAddress(t)
	for _, o := range []*globalFlags{
		{brokers: "kafka://alice@" + host},
		{brokers: "kafka://alice@" + host + "?sasl=scram-sha-256"},
		{brokers: "kafka://" + host, user: "alice"},
	} {
		_, err := o.kafkaOptions()
		require.EqualError(t, err, `no password was given for user "alice"; put it in LOGBOOK_TOKEN`)

		o.token = "secret"
		_, err = o.kafkaOptions()
		require.NoError(t, err)
	}
}

func TestMessagesHidePasswordsInAddresses(t *testing.T) {
	t.Parallel()
	address := "alice:hunter2@" + refusingAddress(t)
	profile := filepath.Join(t.TempDir(), "p.env")
	require.NoError(t, os.WriteFile(profile, []byte("LOGBOOK_BROKERS=logbook://"+address), 0o600))
	for _, args := range [][]string{
		{"doctor", "-b", address},
		{"doctor", "-b", "logbook://" + address},
		{"topic", "list", "-b", "http://" + address},
		{"topic", "list", "-b", "kafka://" + address, "-b", "logbook://" + address},
		{"version", "--profile", profile},
	} {
		out, _ := runWithEnv(t, []string{"LOGBOOK_BROKERS=kafka://" + address}, args...)
		assert.Contains(t, out, "alice:***@", args)
		assert.NotContains(t, out, "hunter2", args)
	}
}

func TestAddresses(t *testing.T) {
	o := globalFlags{brokers: "a:1, logbook://b:2,c,[::1]:3,::1,9401"}
	got, err := o.addresses()
	require.NoError(t, err)
	assert.Equal(t, []string{"a:1", "b:2", "c:9400", "[::1]:3", "[::1]:9400", "127.0.0.1:9401"}, got)
}
