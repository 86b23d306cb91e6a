package service

import (
	"cmp"
	"maps"
	"strconv"
	"sync"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/topicconfig"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// configCache holds the topic configurations resolved from one metadata image.
type configCache struct {
	image   *metadata.Image
	byTopic sync.Map // *metadata.Topic to *topicconfig.Config
}

// topicConfig returns a topic's configuration on this broker.
func (s *Service) topicConfig(t *metadata.Topic) *topicconfig.Config {
	image, cache := s.Image(), s.configs.Load()
	if cache == nil || cache.image != image {
		cache = &configCache{image: image}
		s.configs.Store(cache)
	}
	c, ok := cache.byTopic.Load(t)
	if !ok {
		c = s.resolveConfig(image, t)
		cache.byTopic.Store(t, c)
	}
	return c.(*topicconfig.Config)
}

func (s *Service) resolveConfig(image *metadata.Image, t *metadata.Topic) *topicconfig.Config {
	replicas := 0
	for _, a := range t.Partitions {
		replicas = max(replicas, a.Countable())
	}
	in := topicconfig.Input{
		Forced: s.cfg.forcedSettings(), Topic: t.Settings, Broker: image.BrokerSettings(s.cfg.ID), Cluster: image.BrokerSettings(replica.None),
		Startup: s.cfg.startupSettings(), ActiveFlush: t.ActiveFlushSettings, Replicas: cmp.Or(replicas, t.Replication),
	}
	// Exempt internal topics from the broker's retention defaults. The group coordinator deletes their obsolete records
	// itself.
	if IsInternal(t.Name) {
		in.Broker, in.Cluster = nil, nil
		delete(in.Startup, "retention.ms")
		delete(in.Startup, "retention.bytes")
		in.Startup["segment.bytes"] = strconv.FormatInt(min(cmp.Or(s.cfg.Log.SegmentBytes, internalSegmentBytes), internalSegmentBytes), 10)
	} else {
		maps.Copy(in.Startup, s.cfg.TopicDefaults)
	}
	return topicconfig.Resolve(in)
}

// internalSegmentBytes caps the segment size of __groups. It is small because disk space is only freed a whole segment
// at a time.
const internalSegmentBytes = 16 << 20

// startupSettings returns the topic defaults that the broker was started with.
func (c *Config) startupSettings() topic.Settings {
	out := topic.Settings{"min.insync.replicas": strconv.Itoa(c.MinInSync)}
	if c.Retention.Age > 0 {
		out["retention.ms"] = strconv.FormatInt(c.Retention.Age.Milliseconds(), 10)
	}
	if c.Retention.Bytes > 0 {
		out["retention.bytes"] = strconv.FormatInt(c.Retention.Bytes, 10)
	}
	if c.Log.SegmentBytes > 0 {
		out["segment.bytes"] = strconv.FormatInt(c.Log.SegmentBytes, 10)
	}
	if int64(c.Log.MaxRecordBytes) > builtinConfig.MaxMessageBytes {
		out["max.message.bytes"] = strconv.Itoa(c.Log.MaxRecordBytes)
	}
	return out
}

// builtinConfig is the configuration of a topic when nothing is set at any level.
var builtinConfig = topicconfig.Resolve(topicconfig.Input{})

// forcedSettings returns the values of flush.messages and flush.ms that topics cannot override, if any. The broker's
// fsync mode or record format can force these values.
func (c *Config) forcedSettings() topic.Settings {
	switch {
	case c.Log.Sync == commitlog.SyncInterval:
		every := cmp.Or(c.Log.SyncEvery, 100*time.Millisecond)
		return topic.Settings{"flush.messages": topicconfig.Unlimited, "flush.ms": strconv.FormatInt(every.Milliseconds(), 10)}
	case c.Log.Sync == commitlog.SyncOS:
		return topic.Settings{"flush.messages": topicconfig.Unlimited, "flush.ms": topicconfig.Unlimited}
	case c.Log.Format != nil && c.Log.Format != record.V2:
		return topic.Settings{"flush.messages": "1", "flush.ms": "0"}
	}
	return nil
}

// EffectiveSettings returns the settings that this broker enforces for a topic, sorted by name.
//
// Errors: UnknownTopic.
func (s *Service) EffectiveSettings(name string) ([]topic.EffectiveSetting, error) {
	topics, err := s.Topics(name)
	if err != nil {
		return nil, err
	}
	return s.EffectiveSettingsOf(topics[0]), nil
}

// EffectiveSettingsOf returns the settings that this broker would enforce for a topic, including defaults. The topic
// does not have to exist yet.
func (s *Service) EffectiveSettingsOf(t *metadata.Topic) []topic.EffectiveSetting {
	return s.resolveConfig(s.Image(), t).Settings()
}

// TopicDefault returns the default of a topic setting, ignoring dynamic broker settings. started is true if the broker
// was started with this value (a static broker config), and false if it is the built-in default.
func (s *Service) TopicDefault(d topic.Setting) (value string, started bool) {
	settings := s.cfg.startupSettings()
	maps.Copy(settings, s.cfg.TopicDefaults)
	if v, ok := settings[d.Name]; ok {
		return v, true
	}
	return d.Default, false
}

// minISR returns how many in-sync replicas a partition with the given replica count needs to accept writes.
func (s *Service) minISR(p Partition, replicas int) int {
	var settings topic.Settings
	if t := s.Image().Topic(p.Topic); t != nil {
		settings = t.Settings
	}
	return topicconfig.MinISR(settings, s.cfg.MinInSync, replicas)
}

// warnIfFsyncDeferred logs a warning when a topic is created or reconfigured to acknowledge writes before fsync.
func (s *Service) warnIfFsyncDeferred(before, after *metadata.Topic) {
	deferred := func(t *metadata.Topic) bool { return t != nil && t.Unsynced() != commitlog.Unsynced{} }
	if deferred(after) && !deferred(before) {
		s.events.Warn("topic acknowledges writes before fsync; a power failure can lose them",
			"topic", after.Name, "flush.messages", after.Settings["flush.messages"], "flush.ms", after.Settings["flush.ms"])
	}
}

// flushPolicy returns the limits on acknowledged but not yet fsynced data, from the topic's flush.* settings.
func (s *Service) flushPolicy(p Partition) commitlog.Unsynced {
	if t := s.Image().Topic(p.Topic); t != nil {
		return t.Unsynced()
	}
	return commitlog.Unsynced{}
}
