package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/server"
)

// The report of a failed "logbook check" must not reveal the password. The test causes the failure by duplicating
// Produce requests, in a record format that cannot store a producer ID.
func TestFailedCheckHidesThePassword(t *testing.T) {
	t.Parallel()
	const password = "a-password-of-sixteen-and-more"
	c := kafkatest.Start(t, kafkatest.Options{
		Token:     password,
		Configure: func(_ int, cfg *server.Config) { cfg.Log.Format = record.V1 },
	})
	c.DuplicateRequests(kafkatest.Requests{Type: "Produce", Count: -1})
	for _, flags := range []string{"--json", "--json=false"} {
		out, stderr, code := run(t, "", "check", "kafka://token:"+password+"@"+c.Bootstrap(), flags,
			"--for", "20ms", "--partitions", "1", "--timeout", "1m", "--faults", "true", "--every", "1h")
		require.Equal(t, exitFailed, code, out+stderr)
		assert.Contains(t, stderr, "the log failed the consistency check")
		assert.Contains(t, stderr, "the --faults command never ran")
		assert.NotContains(t, out+stderr, password)
	}
}
