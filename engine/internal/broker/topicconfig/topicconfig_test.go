package topicconfig

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/topic"
)

type set = topic.Settings

func TestEffectiveValues(t *testing.T) {
	const retention, minISR = "retention.ms", "min.insync.replicas"
	own, broker, cluster, startup := set{retention: "1"}, set{"log.retention.ms": "2"}, set{"log.retention.ms": "3"}, set{retention: "4"}
	for _, c := range []struct {
		in                  Input
		name, value, source string
	}{
		{Input{Topic: own, Broker: broker, Cluster: cluster, Startup: startup}, retention, "1", "topic"},
		{Input{Broker: broker, Cluster: cluster, Startup: startup}, retention, "2", "broker"},
		{Input{Cluster: cluster, Startup: startup}, retention, "3", "cluster"},
		{Input{Startup: startup}, retention, "4", "startup"},
		{Input{}, retention, "-1", "default"},
		{Input{Topic: set{"segment.bytes": "2000000000"}}, "segment.bytes", "1073741824", "topic"},
		{Input{Cluster: set{"log.segment.bytes": "2000000000"}}, "segment.bytes", "1073741824", "cluster"},
		{Input{Startup: set{minISR: "2"}, Replicas: 1}, minISR, "1", "startup"},
		{Input{Topic: set{minISR: "1"}, Startup: set{minISR: "2"}, Replicas: 3}, minISR, "1", "topic"},
		{Input{Topic: set{minISR: "5"}, Startup: set{minISR: "2"}, Replicas: 3}, minISR, "3", "topic"},
		{Input{}, "flush.messages", "1", "default"},
		{Input{Cluster: set{"log.flush.interval.ms": "500"}}, "flush.ms", "0", "default"},
		{Input{Topic: set{"flush.ms": "500"}}, "flush.ms", "0", "default"},
		{Input{Topic: set{"flush.ms": "500"}, ActiveFlush: []string{"flush.ms"}}, "flush.messages", Unlimited, "default"},
		{Input{Forced: set{"flush.ms": "100"}, Topic: set{"flush.ms": "5"}, ActiveFlush: []string{"flush.ms"}}, "flush.ms", "100", "startup"},
	} {
		all := FilterForDisplay(Resolve(c.in).Settings())
		got := all[slices.IndexFunc(all, func(s topic.EffectiveSetting) bool { return s.Name == c.name })]
		assert.Equal(t, [2]string{c.value, c.source}, [2]string{got.Value, got.Source}, "%s of %+v", c.name, c.in)
	}
}

func TestWritingBackDisplayedValuesChangesNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	values := []string{"-1", "0", "1", "2", "5000", "2000000000", Unlimited, "compact", "compact,delete", "", "gzip", "LogAppendTime"}
	for range 300 {
		in := Input{Topic: set{}, Broker: set{}, Cluster: set{}, Startup: set{"min.insync.replicas": "2"}, Replicas: 1 + random.IntN(3)}
		for _, d := range topic.AllSettings() {
			if v := values[random.IntN(len(values))]; (set{d.Name: v}).Check() == nil {
				level := random.IntN(4)
				[]set{in.Topic, in.Broker, in.Cluster, in.Startup}[level][[]string{d.Name, d.Broker, d.Broker, d.Name}[level]] = v
			}
		}
		enforcedMinISR := func() int {
			brokerDefault, _ := in.Startup.Number("min.insync.replicas")
			return MinISR(in.Topic, int(brokerDefault), in.Replicas)
		}
		before, minISR := *Resolve(in), enforcedMinISR()
		for _, s := range before.Settings() {
			// Write a random half of the displayed values back as topic overrides. Skip message.timestamp.after.max.ms if it
			// has its default: the default limits only Kafka clients, but an override would also limit Logbook's native
			// clients.
			if random.IntN(2) == 0 && (s.Name != maxAhead.Name || s.Note == "") {
				in.Topic = in.Topic.With(map[string]*string{s.Name: &s.Value})
			}
		}
		require.NoError(t, in.Topic.Check())
		after := *Resolve(in)
		after.input = before.input
		require.Equal(t, before, after)
		require.Equal(t, minISR, enforcedMinISR())
	}
}
