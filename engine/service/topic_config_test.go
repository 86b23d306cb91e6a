package service_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/topic"
)

func (b *brokers) effectiveSetting(name string) topic.EffectiveSetting {
	all, err := b.all[1].EffectiveSettings("flights")
	require.NoError(b.t, err)
	return all[slices.IndexFunc(all, func(s topic.EffectiveSetting) bool { return s.Name == name })]
}

// setSetting changes a setting of the topic "flights". source selects the level: the topic, the broker or the cluster.
func (b *brokers) setSetting(source, name, value string) {
	if source == topic.SourceTopic {
		require.NoError(b.t, b.changeTopic(controller.TopicChange{Name: "flights", Settings: map[string]*string{name: &value}}))
		return
	}
	d, err := topic.SettingByName(name)
	require.NoError(b.t, err)
	change := controller.BrokerSettingsChange{Settings: map[string]*string{d.Broker: &value}}
	if source == topic.SourceBroker {
		change.Broker = 1
	}
	require.NoError(b.t, b.awaitErr("a broker setting", func(done func(error)) { b.all[1].ChangeBroker(change, done) }))
}

// settingProbe tests whether a setting is enforced, by producing records as a Logbook client or a Kafka client would.
type settingProbe struct {
	*brokers
	kafka bool
}

func (p settingProbe) send(r record.Record) (service.Produced, error) {
	s, q := p.all[1], service.Produce{Topic: "flights"}
	frames, err := record.V2.AppendFrames(nil, []record.Record{r}, record.Encoding{Timestamp: p.now})
	require.NoError(p.t, err)
	if p.kafka {
		q.Batch, err = s.ParseBatch(q.Topic, frames)
	} else {
		q.Batch, err = s.Take(q, frames, false)
	}
	if err != nil {
		return service.Produced{}, err
	}
	return await(p.brokers, "a produce", func(done func(service.Produced, error)) { s.Produce(q, done) })
}

func (p settingProbe) accepts(size int, skew time.Duration) bool {
	_, err := p.send(record.Record{Value: make([]byte, size), Timestamp: p.now.Add(skew)})
	return err == nil
}

// keepsOldRecord writes one key three times, runs retention and compaction an hour later, and reports whether the
// first value is still in the log.
func (p settingProbe) keepsOldRecord() bool {
	first := fmt.Sprint("first at ", p.now.Unix())
	for _, v := range []string{first, "second", "third"} {
		_, err := p.send(record.Record{Key: []byte("k"), Value: []byte(v + strings.Repeat(".", 5000))})
		require.NoError(p.t, err)
	}
	p.now = p.now.Add(time.Hour)
	require.NoError(p.t, p.all[1].Maintain())
	look, err := p.all[1].PartitionState(flights)
	require.NoError(p.t, err)
	for offset := look.LogStartOffset; offset < look.LogEndOffset; offset++ {
		got := values(p.t, p.fetch(1, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, Offset: offset}}})[0])
		if strings.Contains(strings.Join(got, ""), first) {
			return true
		}
	}
	return false
}

func TestDisplayedSettingsAreEnforcedAtEveryLevel(t *testing.T) {
	keeps := settingProbe.keepsOldRecord
	oneCompactedSegment := topic.Settings{"cleanup.policy": "compact", "segment.bytes": "1000000"}
	for _, c := range []struct {
		name, yes, no string // the setting, a value for which probe must return true, and one for which it must return false
		with          topic.Settings
		probe         func(settingProbe) bool
	}{
		{"max.message.bytes", "2000000", "1048588", nil, func(p settingProbe) bool { return p.accepts(1_100_000, 0) }},
		{"max.message.bytes", "1000", "100", nil, func(p settingProbe) bool { return p.accepts(500, 0) }},
		{"message.timestamp.after.max.ms", "9000000", "1000", nil, func(p settingProbe) bool { return p.accepts(1, 2*time.Hour) }},
		{"message.timestamp.before.max.ms", "9000000", "1000", nil, func(p settingProbe) bool { return p.accepts(1, -time.Hour) }},
		{"message.timestamp.type", "LogAppendTime", "CreateTime", nil, func(p settingProbe) bool { at, _ := p.send(record.Record{}); return at.Stamped }},
		{"compression.type", "gzip", "producer", nil, func(p settingProbe) bool {
			before := p.all[1].Size(flights)
			return p.accepts(3000, 0) && p.all[1].Size(flights) < before+1000
		}},
		{"cleanup.policy", "delete", "compact", nil, keeps},
		{"retention.ms", "-1", "1000", topic.Settings{"segment.ms": "604800000", "segment.bytes": "1000000"}, keeps},
		{"retention.bytes", "-1", "0", nil, keeps},
		{"segment.bytes", "1000000", "1024", topic.Settings{"retention.bytes": "0"}, keeps},
		{"segment.ms", "999000000", "1000", oneCompactedSegment, keeps},
		{"max.compaction.lag.ms", "999000000", "1000", oneCompactedSegment, keeps},
		{"min.compaction.lag.ms", "999000000", "0", topic.Settings{"cleanup.policy": "compact"}, keeps},
	} {
		for _, kafka := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/kafka=%v", c.name, kafka), func(t *testing.T) {
				b := start(t, 1, nil)
				b.createTopic("flights", 1, 1)
				for name, value := range c.with {
					b.setSetting(topic.SourceTopic, name, value)
				}
				for _, source := range []string{topic.SourceCluster, topic.SourceBroker, topic.SourceTopic} {
					for _, value := range []string{c.yes, c.no} {
						b.setSetting(source, c.name, value)
						assert.Equal(t, topic.EffectiveSetting{Name: c.name, Value: value, Source: source}, b.effectiveSetting(c.name))
						assert.Equal(t, value == c.yes, c.probe(settingProbe{b, kafka}), "%s at level %s", value, source)
					}
				}
			})
		}
	}
}

func TestWritingBackFlushSettingsKeepsFsyncPolicy(t *testing.T) {
	for _, settings := range []topic.Settings{nil, {"flush.ms": "500"}, {"flush.messages": "10"}, {"flush.messages": "1"}} {
		for _, copied := range []bool{false, true} {
			for _, name := range []string{"flush.messages", "flush.ms"} {
				var log strings.Builder
				b := start(t, 1, func(c *service.Config) { c.Log.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
				before, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
					b.all[1].CreateTopic(controller.TopicSpec{Name: "flights", Partitions: 1, Settings: settings, Copied: copied}, done)
				})
				require.NoError(t, err)
				b.setSetting(topic.SourceTopic, name, b.effectiveSetting(name).Value)
				assert.Equal(t, before.Unsynced(), b.all[1].Image().Topic("flights").Unsynced(), "%s with %v, copied: %v", name, settings, copied)
				assert.Equal(t, before.Unsynced() != commitlog.Unsynced{}, strings.Contains(log.String(), "before fsync"))
			}
		}
	}
}

func TestWritesAndClusterStatusAgreeOnMinISR(t *testing.T) {
	for _, c := range []struct {
		replicas, down int
		minISR         string // the topic's min.insync.replicas; empty selects the broker default of 2
		writable       bool
	}{{1, 0, "", true}, {1, 0, "2", true}, {2, 1, "", false}, {2, 1, "1", true}, {3, 1, "", true}, {3, 1, "3", false}, {3, 0, "5", true}} {
		for _, controller := range []string{"manual", "quorum"} {
			t.Run(fmt.Sprint(controller, c), func(t *testing.T) {
				b := start(t, 3, func(c *service.Config) { c.Controller = controller })
				b.advance(5 * time.Second)
				b.createTopic("flights", 1, c.replicas)
				a, _ := b.all[1].Image().Assignment(flights)
				if c.down > 0 {
					b.kill(slices.Max(a.Replicas))
				}
				b.advance(15 * time.Second)
				if c.minISR != "" { // change the setting while brokers are down, as an administrator would
					b.setSetting(topic.SourceTopic, "min.insync.replicas", c.minISR)
					b.advance(time.Second)
				}
				_, err := b.produce(b.leader(1, flights), flights, "a")
				if c.writable {
					assert.NoError(t, err)
				} else {
					assert.Equal(t, failure.NotEnough, requireFailure(t, err).Code)
				}
				status, _ := await(b, "the status", func(done func(service.ClusterStatus, error)) {
					b.all[1].Cluster(func(s service.ClusterStatus) { done(s, nil) })
				})
				assert.Equal(t, c.writable, len(status.UnderMinISR) == 0)
			})
		}
	}
}

// The default of message.timestamp.after.max.ms applies only to Kafka clients, not to clients of Logbook's own
// protocol. The setting's description says so. An explicitly set limit applies to all clients.
func TestDefaultTimestampLimitAppliesOnlyToKafkaClients(t *testing.T) {
	const name = "message.timestamp.after.max.ms"
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	logbookClient, kafkaClient := settingProbe{b, false}, settingProbe{b, true}
	assert.True(t, logbookClient.accepts(1, 2*time.Hour))
	assert.False(t, kafkaClient.accepts(1, 2*time.Hour))
	assert.Contains(t, b.effectiveSetting(name).Note, "Kafka clients only")

	b.setSetting(topic.SourceTopic, name, "3600000")
	assert.False(t, logbookClient.accepts(1, 2*time.Hour), "an explicit limit applies to all clients, even if it equals the default")
	assert.Empty(t, b.effectiveSetting(name).Note)
}
