package controller_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// The controller may have committed an ISR expansion whose response was lost. A leader that treated it as rejected
// would acknowledge records without waiting for the new ISR member.
func TestUnansweredProposalHasUnknownOutcome(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, loseResponse := range map[string]func(*controller.Manual) []controller.Effect{
		"timeout":    func(m *controller.Manual) []controller.Effect { return m.Tick(now.Add(time.Second)) },
		"disconnect": func(m *controller.Manual) []controller.Effect { return m.Unreachable(now, 1, "connection reset") },
	} {
		t.Run(name, func(t *testing.T) {
			brokers := []replica.BrokerID{1, 2}
			m := controller.NewManual(controller.ManualConfig{ID: 2, At: 1, Brokers: brokers, RequestTimeout: time.Second}, new(metadata.Image))
			m.Start(now)
			m.Propose(now, controller.Partition{Topic: "flights"}, replica.Assignment{Leader: 2, Replicas: brokers, ISR: brokers, Version: 7})

			var rejections []controller.Reject
			for _, e := range loseResponse(m) {
				if r, ok := e.(controller.Reject); ok {
					rejections = append(rejections, r)
				}
			}
			require.Len(t, rejections, 1)
			assert.EqualValues(t, 7, rejections[0].Version)
			assert.True(t, rejections[0].Unsure, "the proposal may have been committed")
		})
	}
}
