package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/kafkatest"
	"logbook/engine/sim"
)

func TestParseAcks(t *testing.T) {
	for typed, want := range map[string]string{"": "", "1": "leader", "-1": "quorum", " All": "all", "Quorum": "quorum"} {
		got, err := parseAcks(typed)
		require.NoError(t, err)
		assert.Equal(t, want, got, typed)
		config, err := (&simCmd{cfg: sim.Config{Acks: typed}, faults: "crash"}).config()
		require.NoError(t, err)
		assert.Equal(t, want, config.Acks, typed)
	}
	_, err := parseAcks("0")
	assert.ErrorContains(t, err, "leader, all or quorum")
}

// As in Kafka, a write with acks=-1 succeeds once a failed follower has left the ISR.
func TestAcksMinusOneSurvivesAFollowerFailure(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it waits for the ISR to shrink")
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Topics: map[string]int{"t": 1}})
	c.Produce("t", "first")
	leader := max(1, c.Leader("t", 0))
	c.Crash(leader%3 + 1)
	_, stderr, code := run(t, "second\n", "produce", "t", "--acks", "-1", "--timeout", "1m", "-b", c.Server(leader).Address())
	require.Zero(t, code, stderr)
	assert.Contains(t, stderr, "1 record sent")
}

func TestProduceSaysWhatPrecededAnInvalidPipe(t *testing.T) {
	t.Parallel()
	a := startBroker(t)

	for name, c := range map[string]struct{ file, stored, message string }{
		"empty": {"", "", "; nothing was stored"},
		"rows":  {"a:1\nb:2\n", "1\n2\n", "; none of this input was stored, but the earlier ones were"},
	} {
		file := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(file, []byte(c.file), 0o600))
		a.must("", "topic", "create", name)

		args := []string{"produce", name, file, "-", file, "-K", ":", "-b", a.address}
		_, stderr, code := run(t, "no key\n", args...)
		assert.Equal(t, exitFailed, code)
		assert.Contains(t, stderr, c.message+"; the remaining files were not sent")
		assert.Equal(t, c.stored, a.must("", "consume", name))
	}
}

// The last input line is produced even if it does not end with a newline.
func TestProduceEndsWithItsInput(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "t")
	for in, flags := range map[string][]string{"a\nb": nil, "c": nil, "k:d": {"-K", ":"}, `{"value":"e"}` + "\n" + `{"value":"f"}`: {"--format", "json"}} {
		a.must(in, append([]string{"produce", "t"}, flags...)...)
	}
	assert.ElementsMatch(t, []string{"a", "b", "c", "d", "e", "f"}, strings.Fields(a.must("", "consume", "t")))
}
