package topic

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// noEffectSuffix is appended to the description of settings that are stored and reported only for Kafka compatibility. The web
// UI and topicconfig.HasEffect match on "without effect".
const noEffectSuffix = "; accepted for Kafka compatibility, without effect"

// allSettings declares every topic setting, sorted by name.
var allSettings = []Setting{
	{
		Name: "cleanup.policy", Broker: "log.cleanup.policy", Kind: "list", Default: "delete",
		Want: "delete, compact, both, or empty", check: listValidator("delete", "compact"),
		Doc: "delete removes old segments, compact keeps the latest record of each key; empty keeps everything",
	},
	enumSetting("compression.gzip.level", "int", "-1", "gzip compression level"+noEffectSuffix,
		"-1", "1", "2", "3", "4", "5", "6", "7", "8", "9").withBrokerDefault("compression.gzip.level"),
	rangeSetting("compression.lz4.level", "int", "9", 1, 17, "lz4 compression level"+noEffectSuffix).withBrokerDefault("compression.lz4.level"),
	enumSetting("compression.type", "string", "producer", "codec for stored batches; producer keeps the codec that the producer used",
		"producer", "uncompressed", "gzip", "snappy", "lz4", "zstd").withBrokerDefault("compression.type"),
	rangeSetting("compression.zstd.level", "int", "3", -131072, 22, "zstd compression level"+noEffectSuffix).withBrokerDefault("compression.zstd.level"),
	minSetting("delete.retention.ms", "long", "86400000", 0, "how long compaction keeps a tombstone").withBrokerDefault("log.cleaner.delete.retention.ms"),
	minSetting("file.delete.delay.ms", "long", "60000", 0,
		"delay before a deleted segment's files are removed"+noEffectSuffix).withBrokerDefault("log.segment.delete.delay.ms"),
	minSetting("flush.messages", "long", "1", 1, flushDoc("records")).withBrokerDefault("log.flush.interval.messages"),
	minSetting("flush.ms", "long", "0", 0, flushDoc("milliseconds")).withBrokerDefault("log.flush.interval.ms"),
	replicaListSetting("follower.replication.throttled.replicas",
		"replicas throttled by follower.replication.throttled.rate"+noEffectSuffix+": the rate applies to all replicas outside the ISR"),
	minSetting("index.interval.bytes", "int", "4096", 0, "bytes between offset index entries"+noEffectSuffix).withBrokerDefault("log.index.interval.bytes"),
	replicaListSetting("leader.replication.throttled.replicas", "replicas throttled by leader.replication.throttled.rate"+noEffectSuffix),
	minSetting("local.retention.bytes", "long", "-2", -2,
		"local retention size with tiered storage"+noEffectSuffix).withBrokerDefault("log.local.retention.bytes"),
	minSetting("local.retention.ms", "long", "-2", -2, "local retention time with tiered storage"+noEffectSuffix).withBrokerDefault("log.local.retention.ms"),
	minSetting("max.compaction.lag.ms", "long", forever, 1,
		"maximum time before a record can be compacted; forces a segment roll").withBrokerDefault("log.cleaner.max.compaction.lag.ms"),
	minSetting("max.message.bytes", "int", "1048588", 0, "maximum size of a record batch").withBrokerDefault("message.max.bytes"),
	boolSetting("message.downconversion.enable", "true",
		"legacy Kafka setting: down-convert batches for old clients"+noEffectSuffix).withBrokerDefault("log.message.downconversion.enable").asLegacy(),
	{
		Name: "message.format.version", Former: true, Broker: "log.message.format.version", Kind: "string", Default: "3.0-IV1",
		Want: "a Kafka version, such as 3.0-IV1", check: func(v string) bool { return v != "" && v[0] >= '0' && v[0] <= '9' },
		Doc: "legacy Kafka setting: message format version" + noEffectSuffix,
	},
	minSetting("message.timestamp.after.max.ms", "long", "3600000", 0,
		"how far a timestamp may be ahead of the broker's clock; the default applies only to Kafka clients, an explicit value to all clients",
	).withBrokerDefault("log.message.timestamp.after.max.ms"),
	minSetting("message.timestamp.before.max.ms", "long", forever, 0,
		"how far a timestamp may be behind the broker's clock").withBrokerDefault("log.message.timestamp.before.max.ms"),
	minSetting("message.timestamp.difference.max.ms", "long", forever, 0,
		"legacy Kafka setting: maximum difference between a timestamp and the broker's clock"+noEffectSuffix).
		withBrokerDefault("log.message.timestamp.difference.max.ms").asLegacy(),
	enumSetting("message.timestamp.type", "string", "CreateTime",
		"source of record timestamps: the producer (CreateTime) or the broker (LogAppendTime)", "CreateTime",
		"LogAppendTime").withBrokerDefault("log.message.timestamp.type"),
	{
		Name: "min.cleanable.dirty.ratio", Broker: "log.cleaner.min.cleanable.ratio", Kind: "double", Default: "0.5",
		Want:  "a number from 0 to 1",
		check: func(v string) bool { n, err := strconv.ParseFloat(v, 64); return err == nil && n >= 0 && n <= 1 },
		Doc:   "uncompacted fraction of a log that triggers compaction" + noEffectSuffix,
	},
	minSetting("min.compaction.lag.ms", "long", "0", 0, "minimum time before a record can be compacted").withBrokerDefault("log.cleaner.min.compaction.lag.ms"),
	minSetting("min.insync.replicas", "int", "", 1,
		"in-sync replicas required for acks=all, capped at the replica count").withBrokerDefault("min.insync.replicas"),
	boolSetting("preallocate", "false", "preallocate segment files"+noEffectSuffix).withBrokerDefault("log.preallocate"),
	boolSetting("remote.log.copy.disable", "false", "stop copying to tiered storage"+noEffectSuffix),
	boolSetting("remote.log.delete.on.disable", "false", "delete remote data when tiered storage is disabled"+noEffectSuffix),
	{
		Name: "remote.storage.enable", Kind: "boolean", Default: "false", Want: "false: tiered storage is not supported",
		check: func(v string) bool { return v == "false" },
		Doc:   "tiered storage, which cannot be enabled" + noEffectSuffix,
	},
	minSetting("retention.bytes", "long", "-1", -1,
		"bytes that a partition keeps; only whole closed segments beyond that are deleted, and only "+
			"when retention runs, so it can exceed this by segment.bytes plus the writes since; "+
			"-1 is unlimited").withBrokerDefault("log.retention.bytes"),
	minSetting("retention.ms", "long", "-1", -1, "how long records are retained; -1 is forever").withBrokerDefault("log.retention.ms"),
	minSetting("segment.bytes", "int", "67108864", 1024,
		"size at which a segment is rolled, and up to which compaction merges; values above 1 GiB are clamped").withBrokerDefault("log.segment.bytes"),
	minSetting("segment.index.bytes", "int", "10485760", 4, "size of a segment's index"+noEffectSuffix).withBrokerDefault("log.index.size.max.bytes"),
	minSetting("segment.jitter.ms", "long", "0", 0, "random jitter subtracted from segment.ms"+noEffectSuffix).withBrokerDefault("log.roll.jitter.ms"),
	minSetting("segment.ms", "long", "604800000", 1,
		"time from a segment's first append until it is rolled; sooner if retention.ms requires it").withBrokerDefault("log.roll.ms"),
	boolSetting("unclean.leader.election.enable", "false",
		"let the quorum controller elect a replica outside the ISR as a last resort; may lose records").withBrokerDefault("unclean.leader.election.enable"),
}

// flushDoc returns the documentation text for flush.messages or flush.ms.
func flushDoc(unit string) string {
	return "fsync after this many " + unit + ". Above the default, writes are acknowledged before fsync, and a power failure can lose them. " +
		"If only one flush setting is set, the other is unlimited"
}

// forever is math.MaxInt64, which Kafka uses for "no limit".
const forever = "9223372036854775807"

// withBrokerDefault names the broker setting that supplies the default.
func (s Setting) withBrokerDefault(broker string) Setting {
	s.Broker = broker
	return s
}

// asLegacy marks a setting that Kafka has removed.
func (s Setting) asLegacy() Setting {
	s.Former = true
	return s
}

// minSetting returns an integer setting with a lower bound.
func minSetting(name, kind, defaultValue string, lo int64, doc string) Setting {
	if kind == "int" {
		return rangeSetting(name, kind, defaultValue, lo, math.MaxInt32, doc)
	}
	s := rangeSetting(name, kind, defaultValue, lo, math.MaxInt64, doc)
	s.Want = fmt.Sprintf("a number of at least %d", lo)
	return s
}

func rangeSetting(name, kind, defaultValue string, lo, hi int64, doc string) Setting {
	return Setting{Name: name, Kind: kind, Default: defaultValue, Doc: doc, Want: fmt.Sprintf("a number from %d to %d", lo, hi), check: func(v string) bool {
		n, err := strconv.ParseInt(v, 10, 64)
		return err == nil && n >= lo && n <= hi
	}}
}

func enumSetting(name, kind, defaultValue, doc string, values ...string) Setting {
	return Setting{
		Name: name, Kind: kind, Default: defaultValue, Doc: doc, Want: strings.Join(values, " or "),
		check: func(v string) bool { return slices.Contains(values, v) },
	}
}

func boolSetting(name, defaultValue, doc string) Setting {
	return enumSetting(name, "boolean", defaultValue, doc, "false", "true")
}

// listValidator returns a function that accepts a comma-separated list of the given elements, without duplicates.
func listValidator(elements ...string) func(string) bool {
	return func(v string) bool {
		if v == "" {
			return true
		}
		seen := map[string]bool{}
		for e := range strings.SplitSeq(v, ",") {
			if seen[e] || !slices.Contains(elements, e) {
				return false
			}
			seen[e] = true
		}
		return true
	}
}

// replicaListSetting returns a setting that takes partition:broker pairs such as 0:1,0:2, or * for all replicas.
func replicaListSetting(name, doc string) Setting {
	return Setting{Name: name, Kind: "list", Want: "* for all replicas, or partition:broker pairs such as 0:1,0:2", Doc: doc, check: func(v string) bool {
		if v == "" || v == "*" {
			return true
		}
		for e := range strings.SplitSeq(v, ",") {
			partition, broker, ok := strings.Cut(e, ":")
			_, err := strconv.ParseUint(partition, 10, 31)
			_, berr := strconv.ParseUint(broker, 10, 31)
			if !ok || err != nil || berr != nil {
				return false
			}
		}
		return true
	}}
}
