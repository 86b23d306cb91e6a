package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
)

// The report of a failed "logbook check" must not reveal the password. The test causes the failure
// with a record that the check has not written.
func TestFailedCheckHidesThePassword(t *testing.T) {
	t.Parallel()
	const password = "a-password-of-sixteen-and-more"
	for _, flags := range []string{"--json", "--json=false"} {
		c := kafkatest.Start(t, kafkatest.Options{Token: password})
		c.DelayRequests(kafkatest.Requests{Type: "Produce"}, time.Hour)

		var out, stderr string
		var code int
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			out, stderr, code = run(t, "", "check", "kafka://token:"+password+"@"+c.Bootstrap(), flags,
				"--for", "20ms", "--partitions", "1", "--timeout", "1m", "--faults", "true", "--every", "1h")
		}()

		// The check cannot end while its first write is held back.
		isHeld := func() bool { return c.PendingFaults() == 0 }
		assert.Eventually(t, isHeld, time.Minute, 10*time.Millisecond)
		for _, name := range c.Server(1).Service().Image().Topics() {
			if strings.HasPrefix(name, "logbook-check-") {
				c.Produce(name, "from another writer")
			}
		}
		c.Heal()
		<-ended

		require.Equal(t, exitFailed, code, out+stderr)
		assert.Contains(t, out, "not linearizable")
		assert.Contains(t, stderr, "the log failed the consistency check")
		assert.Contains(t, stderr, "the --faults command never ran")
		assert.NotContains(t, out+stderr, password)
	}
}
