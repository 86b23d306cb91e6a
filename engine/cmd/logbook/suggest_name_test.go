package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// The error for an unknown topic suggests a similarly named topic.
func TestUnknownTopicSuggestions(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "flights")
	for _, args := range [][]string{{"status", "flihgts", "0"}, {"consume", "flight"}, {"produce", "Flights"}, {"topic", "describe", "flights2"}} {
		_, errOut, code := run(t, "", append(args, "--broker", a.address)...)
		assert.Equal(t, exitUnknown, code, "%v: %s", args, errOut)
		assert.Contains(t, errOut, "did you mean flights?", "%v", args)
		assert.NotContains(t, errOut, "create it first", "%v", args)
	}
}
