package kafkaplug

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/group"
)

type owners = map[string][]group.Partition

func TestImpossibleAssignmentsAreStopped(t *testing.T) {
	for want, result := range map[string]owners{
		"which is not a member":      {"d": {{Topic: "flights"}}},
		"flights/4, which does not":  {"a": {{Topic: "flights", ID: 4}}},
		"subscribes only to flights": {"a": {{Topic: "delays"}}},
	} {
		assert.Contains(t, Assignor(func([]group.Subscriber, map[string]int) owners { return result }), want)
	}
}
