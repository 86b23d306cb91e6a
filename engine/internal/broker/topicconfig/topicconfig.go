// Package topicconfig resolves a topic's effective configuration from its overrides and the broker's defaults. The
// values that the broker enforces and the values that it displays come from the same lookup.
package topicconfig

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"logbook/engine/topic"
)

// MaxSegmentBytes is the largest segment size. A larger segment.bytes, which Kafka allows, is clamped to it.
const MaxSegmentBytes = 1 << 30

// Unlimited is the value of a numeric setting that imposes no limit.
const Unlimited = "9223372036854775807"

// Input is everything that a topic's configuration depends on. The settings are listed in order of precedence.
type Input struct {
	Forced  topic.Settings // startup options that a topic cannot override
	Topic   topic.Settings
	Broker  topic.Settings // dynamic settings of this broker, keyed by broker config name, such as log.retention.ms
	Cluster topic.Settings // dynamic cluster-wide settings, keyed by broker config name, such as log.retention.ms
	Startup topic.Settings

	// ActiveFlush lists which of the topic's flush.ms and flush.messages settings to honor. An unlisted one, such as a
	// value copied from another cluster, is stored but ignored.
	ActiveFlush []string
	// Replicas is the largest replica count of the topic's partitions.
	Replicas int
}

// Config is a topic's resolved configuration. It is immutable.
type Config struct {
	Compact, Delete    bool          // whether cleanup.policy includes "compact" and "delete"
	RetentionAge       time.Duration // 0 means unlimited
	RetentionBytes     int64         // 0 means unlimited
	TombstoneRetention time.Duration
	MinCompactionLag   time.Duration
	MaxCompactionLag   time.Duration // MaxInt64 means unlimited
	SegmentBytes       int64
	// RollAge is how long after its first append the active segment is rolled. It can be less than segment.ms, because a
	// segment must be rolled in time for retention to delete it.
	RollAge time.Duration

	MaxMessageBytes int64
	Compression     string
	LogAppendTime   bool
	// MaxBehind and MaxAhead limit how far a record's timestamp may be behind or ahead of the broker's clock. Clients of
	// the Kafka protocol get the limit KafkaMaxAhead instead of MaxAhead. Only their defaults differ: KafkaMaxAhead has
	// Apache Kafka's default, and MaxAhead is unlimited.
	MaxBehind, MaxAhead, KafkaMaxAhead time.Duration

	input Input
}

// Resolve computes a topic's configuration. The caller must not modify the input's maps afterwards.
func Resolve(in Input) *Config {
	values := topic.Settings{}
	for _, d := range topic.AllSettings() {
		values[d.Name] = in.resolve(d).Value
	}
	number := func(name string) int64 { n, _ := values.Number(name); return n }
	duration := func(name string) time.Duration { d, _ := values.Duration(name); return d }
	c := &Config{
		Compact:            values.Compacts(),
		Delete:             values.Deletes(),
		TombstoneRetention: duration("delete.retention.ms"),
		MinCompactionLag:   duration("min.compaction.lag.ms"),
		MaxCompactionLag:   duration("max.compaction.lag.ms"),
		SegmentBytes:       number("segment.bytes"),
		RollAge:            duration("segment.ms"),
		MaxMessageBytes:    number("max.message.bytes"),
		Compression:        values["compression.type"],
		LogAppendTime:      values["message.timestamp.type"] == "LogAppendTime",
		MaxBehind:          duration("message.timestamp.before.max.ms"),
		MaxAhead:           math.MaxInt64,
		KafkaMaxAhead:      duration(maxAhead.Name),
		input:              in,
	}
	if in.resolve(maxAhead).Source != topic.SourceDefault {
		c.MaxAhead = c.KafkaMaxAhead
	}
	if age := duration("retention.ms"); c.Delete && age >= 0 {
		c.RetentionAge = max(age, time.Millisecond)
		c.RollAge = min(c.RollAge, c.RetentionAge)
	}
	if n := number("retention.bytes"); c.Delete && n >= 0 {
		c.RetentionBytes = max(n, 1)
	}
	return c
}

var maxAhead, _ = topic.SettingByName("message.timestamp.after.max.ms")

// MinISR returns how many in-sync replicas a partition needs to accept a write with acks=all. It uses the topic's
// min.insync.replicas, falling back to the broker's default. The result is capped at the number of replicas.
func MinISR(settings topic.Settings, brokerDefault, replicas int) int {
	if n, ok := settings.Number("min.insync.replicas"); ok {
		return min(int(n), replicas)
	}
	return min(brokerDefault, replicas)
}

// Settings returns the effective settings, sorted by name. Obsolete settings that Apache Kafka has dropped are
// included only if the topic sets them.
func (c *Config) Settings() []topic.EffectiveSetting {
	var out []topic.EffectiveSetting
	for _, d := range topic.AllSettings() {
		if s := c.input.resolve(d); !d.Former || s.Source == topic.SourceTopic {
			out = append(out, s)
		}
	}
	return out
}

// FilterForDisplay returns the settings worth displaying: those that the broker enforces, and those set explicitly on the
// topic.
func FilterForDisplay(all []topic.EffectiveSetting) []topic.EffectiveSetting {
	return slices.DeleteFunc(slices.Clone(all), func(s topic.EffectiveSetting) bool { return s.Source != topic.SourceTopic && s.Note == noEffect })
}

// HasEffect reports whether the broker acts on a setting. It stores the others only for
// compatibility with Kafka's tools, as their descriptions say.
func HasEffect(d topic.Setting) bool { return !strings.Contains(d.Doc, "without effect") }

const noEffect = "no effect"

// InheritsFromBroker reports whether a dynamic broker config can supply the default for topic setting d.
//
// The flush.* settings are not inherited: they weaken durability, so each topic must opt in. Neither are
// min.insync.replicas and unclean.leader.election.enable, on which the controller and all brokers must agree.
func InheritsFromBroker(d topic.Setting) bool {
	return d.Broker != "" && !isFlush(d.Name) && d.Name != "min.insync.replicas" && d.Name != "unclean.leader.election.enable"
}

func isFlush(name string) bool { return strings.HasPrefix(name, "flush.") }

// lookup returns the configured value with the highest precedence.
func (in Input) lookup(d topic.Setting) (value, source string) {
	if v, ok := in.Forced[d.Name]; ok {
		return v, topic.SourceStartup
	}
	if v, ok := in.Topic[d.Name]; ok && (!isFlush(d.Name) || slices.Contains(in.ActiveFlush, d.Name)) {
		return v, topic.SourceTopic
	}
	if v, ok := in.Broker[d.Broker]; ok && InheritsFromBroker(d) {
		return v, topic.SourceBroker
	}
	if v, ok := in.Cluster[d.Broker]; ok && InheritsFromBroker(d) {
		return v, topic.SourceCluster
	}
	if v, ok := in.Startup[d.Name]; ok {
		return v, topic.SourceStartup
	}
	return d.Default, topic.SourceDefault
}

// resolve returns the effective value of setting d. It can differ from the configured value; for example,
// segment.bytes is capped at 1 GiB.
func (in Input) resolve(d topic.Setting) topic.EffectiveSetting {
	s := topic.EffectiveSetting{Name: d.Name}
	s.Value, s.Source = in.lookup(d)
	number := func() int64 { n, _ := strconv.ParseInt(s.Value, 10, 64); return n } // parsing cannot fail: the value was validated when set
	switch {
	case !HasEffect(d):
		s.Note = noEffect
	case d.Name == "segment.bytes" && number() > MaxSegmentBytes:
		s.Value, s.Note = strconv.Itoa(MaxSegmentBytes), "clamped from "+s.Value
	case d.Name == "retention.bytes" && number() < -1:
		// A broker setting can use any negative number for unlimited retention. Normalize it to -1, as topic settings
		// require.
		s.Value = "-1"
	case d.Name == maxAhead.Name && s.Source == topic.SourceDefault:
		s.Note = "Kafka clients only, until it is set"
	case d.Name == "min.insync.replicas":
		if n := MinISR(in.Topic, int(number()), in.Replicas); int64(n) < number() {
			s.Note = fmt.Sprintf("%s is capped at the replica count, %d", s.Value, n)
			s.Value = strconv.Itoa(n)
		}
	case isFlush(d.Name) && s.Source != topic.SourceTopic:
		if s.Source == topic.SourceDefault && len(in.ActiveFlush) > 0 {
			s.Value = Unlimited // only one of flush.ms and flush.messages is set, so the unset one imposes no limit
		}
		if stored, ok := in.Topic[d.Name]; ok && stored != s.Value {
			s.Note = fmt.Sprintf("the stored value %s is not in effect", stored)
		}
	}
	return s
}
