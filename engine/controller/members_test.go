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

// A broker that registered by mistake can be removed. Removal fails for a configured peer, and for a broker that has
// replicas.
func TestManualRemoveBroker(t *testing.T) {
	for name, c := range map[string]struct {
		kind    controller.MemberChangeKind
		broker  replica.BrokerID
		refused string
	}{
		"started by mistake": {controller.RemoveBroker, 9, ""},
		"with replicas":      {controller.RemoveBroker, 3, "replicas of 1 partitions"},
		"a peer":             {controller.RemoveBroker, 2, "keep the broker running"},
		"an empty peer":      {controller.RemoveBroker, 4, "still in the list of peers"},
		"itself":             {controller.RemoveBroker, 1, "keep the broker running"},
		"unknown":            {controller.RemoveBroker, 8, "not a member of the cluster"},
		"a vote":             {controller.TakeVote, 9, "only the quorum controller"},
	} {
		t.Run(name, func(t *testing.T) {
			image, err := fourBrokers(t, 1, 2, 3).Apply(metadata.Record{Broker: &metadata.BrokerRecord{ID: 9}})
			require.NoError(t, err)
			m := controller.NewManual(controller.ManualConfig{ID: 1, At: 1, Brokers: []replica.BrokerID{1, 2, 4}}, image)
			now := time.Unix(1, 0)
			var result error
			done := false
			for todo := m.ChangeMember(now, 7, controller.MemberChange{Broker: c.broker, Kind: c.kind}); len(todo) > 0; {
				e := todo[0]
				todo = todo[1:]
				switch e := e.(type) {
				case controller.Persist:
					todo = append(todo, m.Persisted(now, nil)...)
				case controller.Done:
					result, done = e.Err, e.ID == 7
				}
			}
			require.True(t, done)
			if c.refused != "" {
				assert.ErrorContains(t, result, c.refused)
				assert.Equal(t, image, m.Image())
				return
			}
			require.NoError(t, result)
			assert.NotContains(t, m.Image().Brokers(), c.broker)
		})
	}
}
