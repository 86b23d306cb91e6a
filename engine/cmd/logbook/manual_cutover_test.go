//go:build exhaustive

package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCutoverWithAPause(t *testing.T) {
	t.Parallel()
	s := newExampleSession(t)
	s.awaitOutput(s.start("source", "logbook serve"), "broker is serving")
	target := startBroker(t, "--kafka-port", s.ports["kafka-1:9092"])

	section := manualSection(t, "migrate.md", "Cut over with little downtime")
	fill := strings.NewReplacer(
		"SOURCE", "logbook://127.0.0.1:9400", "TARGET", "kafka://kafka-1:9092", "10s", "1ms")
	var copies []string
	for _, command := range commandsIn(section) {
		if strings.HasPrefix(command, "logbook copy ") {
			copies = append(copies, fill.Replace(command))
		}
	}
	require.NotEmpty(t, copies)
	require.Contains(t, copies[0], "--follow")

	s.mustRun("logbook topic create orders")
	s.mustRun("seq 1 100 | logbook produce orders; logbook group reset billing orders --to 100")

	// The clients pause until the copy has ended, and do more work before they are stopped.
	s.mustRun(copies[0])
	s.mustRun("seq 101 120 | logbook produce orders; logbook group reset billing orders --to 110")
	for _, command := range copies[1:] {
		s.mustRun(command)
	}

	assert.Equal(t, s.output("seq 1 120"), target.must("", "consume", "orders"))
	unread := target.must("", "consume", "orders", "--from-group", "billing")
	assert.Equal(t, s.output("seq 111 120"), unread)
}
