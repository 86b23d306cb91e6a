package controller_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// Topics created during a metadata write share the next write. If that write fails, none of them is created.
func TestQueuedChangesShareOneWrite(t *testing.T) {
	const topics = 100
	for name, broken := range map[string]error{"the write succeeds": nil, "the disk fails": errors.New("no")} {
		t.Run(name, func(t *testing.T) {
			now := time.Unix(1e9, 0)
			m := controller.NewManual(controller.ManualConfig{ID: 1, At: 1, Brokers: []replica.BrokerID{1}, FirstVersion: 1}, new(metadata.Image))
			stored, refused := 0, 0
			var problems []error
			effects := m.Start(now)
			begun := false
			for len(effects) > 0 {
				e := effects[0]
				effects = effects[1:]
				switch e := e.(type) {
				case controller.Persist:
					stored++
					// The first metadata write registers the broker. Create all the topics while that write is in flight.
					if !begun {
						begun = true
						for i := range topics {
							effects = append(effects, m.CreateTopic(now, uint64(i), controller.TopicSpec{
								Name: fmt.Sprint("t", i), Partitions: 1, Replication: 1, Partitioner: topic.Murmur2.Name(),
							})...)
						}
						effects = append(effects, m.CreateTopic(now, topics, controller.TopicSpec{
							Name: "t0", Partitions: 1, Replication: 1, Partitioner: topic.Murmur2.Name(),
						})...)
						effects = append(effects, m.Persisted(now, nil)...)
						continue
					}
					effects = append(effects, m.Persisted(now, broken)...)
				case controller.MakeReplicas:
					effects = append(effects, m.ReplicasMade(now, e.ID, nil)...)
				case controller.Done:
					if e.Err != nil {
						refused++
						problems = append(problems, e.Err)
					}
				}
			}
			assert.LessOrEqual(t, stored, 4)
			if broken != nil {
				assert.Equal(t, topics+1, refused)
				assert.Empty(t, m.Image().Topics())
				return
			}
			require.Len(t, m.Image().Topics(), topics)
			require.Len(t, problems, 1)
			var exists *topic.ExistsError
			assert.ErrorAs(t, problems[0], &exists)
		})
	}
}
