package kafkadir

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/topicconfig"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// Kafka does not store the settings that it ran with, so the retention in its file is a guess. A
// topic may inherit it only if that deletes nothing which was being kept. After a start of Logbook,
// the limits of that start tell. After Kafka, a segment that it should have deleted does.

// InheritedRetention is what a takeover needs to know of Kafka's settings to check the retention.
type InheritedRetention struct {
	// Defaults are the topic defaults that come from Kafka, without those that a flag replaces.
	Defaults topic.Settings
	// CheckInterval is log.retention.check.interval.ms, or 0 for Kafka's default.
	CheckInterval time.Duration
}

// servedRetention is the retention that Logbook's last start took from Kafka's settings.
type servedRetention struct {
	Defaults topic.Settings `json:"defaults"`
	// KafkaEpoch is that of Kafka's metadata log. Every start of Kafka raises it.
	KafkaEpoch int32 `json:"kafka_epoch"`
}

// A retentionLimit is one of the two settings by which retention deletes.
type retentionLimit struct {
	setting, flag string
	of            func(*topicconfig.Config) int64 // 0 means unlimited
	format        func(int64) string              // as the flag's value
	// isOverdue reports whether the limit called for the deletion of the first segment by then.
	isOverdue func(segments []string, limit int64, by time.Time) bool
}

var retentionLimits = []retentionLimit{{
	setting: "retention.ms", flag: "--retention-age", isOverdue: isTooOld,
	of:     func(c *topicconfig.Config) int64 { return int64(c.RetentionAge) },
	format: func(n int64) string { return strings.Replace(time.Duration(n).String(), "h0m0s", "h", 1) },
}, {
	setting: "retention.bytes", flag: "--retention-bytes", isOverdue: isTooLarge,
	of:     func(c *topicconfig.Config) int64 { return c.RetentionBytes },
	format: func(n int64) string { return fmt.Sprint(n) },
}}

// checkRetention refuses a retention that would delete records which were being kept. Otherwise it
// saves that retention for the next start. image is Logbook's metadata.
func (k *WriteBack) checkRetention(image *metadata.Image) error {
	defaults := topic.Settings{}
	for _, name := range retentionSettings {
		if value, ok := k.dir.Retention.Defaults[name]; ok && !k.settings.IgnoreTopicDefaults {
			defaults[name] = value
		}
	}

	var problems, keep, apply []string
	for _, limit := range retentionLimits {
		var topics []string
		var value int64
		for _, t := range k.dir.Topics {
			if n, deletes := k.deletesKept(t, limit, defaults, image); deletes {
				topics, value = append(topics, t.Name), n
			}
		}
		if len(topics) > 0 {
			problems = append(problems, fmt.Sprintf("%s=%s would delete records of %s sooner than before",
				limit.setting, defaults[limit.setting], abbreviate(topics)))
			keep = append(keep, limit.flag+" 0")
			apply = append(apply, limit.flag+" "+limit.format(value))
		}
	}
	if len(problems) > 0 {
		return fmt.Errorf("kafkadir: %s: the default retention in Kafka's settings is shorter than the one "+
			"that Kafka or Logbook last applied: %s. Nothing was deleted. To keep the records, give `%s` "+
			"or the earlier limits at every start, or correct Kafka's settings. "+
			"To apply the shorter retention, start once with `%s`",
			k.dir.Path, strings.Join(problems, ", and "), strings.Join(keep, " "), strings.Join(apply, " "))
	}

	state, last := k.settings, k.settings.Retention
	state.Retention = &servedRetention{Defaults: defaults, KafkaEpoch: k.dir.kraft.epoch}
	if last != nil && last.KafkaEpoch == k.dir.kraft.epoch && maps.Equal(last.Defaults, defaults) {
		return nil
	}
	return k.writeSettingsState(state)
}

// deletesKept returns the limit that a topic inherits from Kafka's settings, and whether it would
// delete records that were being kept.
func (k *WriteBack) deletesKept(
	t Topic, limit retentionLimit, defaults topic.Settings, image *metadata.Image,
) (int64, bool) {
	in := topicconfig.Input{
		Topic: k.ownSettings(t), Startup: defaults,
		Broker: image.BrokerSettings(k.broker), Cluster: image.BrokerSettings(replica.None),
	}
	config := topicconfig.Resolve(in)
	now := limit.of(config)
	inherited := slices.ContainsFunc(config.Settings(), func(s topic.EffectiveSetting) bool {
		return s.Name == limit.setting && s.Source == topic.SourceStartup
	})
	if isKafkaInternal(t.Name) || now == 0 || !inherited {
		return 0, false
	}

	// What a flag chose is among the topic's settings in Kafka's metadata; see inheritedFile.
	in.Topic = t.Settings
	_, known := t.Settings[limit.setting]
	if last := k.settings.Retention; last != nil && last.KafkaEpoch == k.dir.kraft.epoch {
		in.Startup, known = last.Defaults, true
	}
	before := limit.of(topicconfig.Resolve(in))

	return now, slices.ContainsFunc(t.Partitions, func(p Partition) bool {
		segments := p.liveSegments()
		if known {
			return (before == 0 || before > now) && hasRecords(segments)
		}
		return len(segments) > 0 && limit.isOverdue(segments, now, k.dir.lastRetentionCheck())
	})
}

// lastRetentionCheck returns a time by which Kafka had applied its retention. It allows for a check
// that was late, or that the shutdown prevented.
func (d *Directory) lastRetentionCheck() time.Time {
	interval := cmp.Or(d.Retention.CheckInterval, 5*time.Minute)
	return d.kraft.lastWrite.Add(-2*interval - time.Second)
}

// liveSegments returns the paths of the segments that are not below the log start offset.
func (p Partition) liveSegments() (paths []string) {
	names, _ := vfs.OS.ReadDir(p.Dir) // the takeover has listed it before
	for _, name := range names {
		if !segment.MatchString(name) || !strings.HasSuffix(name, ".log") {
			continue
		}
		if name <= commitlog.SegmentName(p.Start)+".log" {
			paths = nil
		}
		paths = append(paths, filepath.Join(p.Dir, name))
	}
	return paths
}

// scanWhile visits the batches of segments until visit returns false. It ends at a file that it
// cannot read, which the takeover reports.
func scanWhile(segments []string, visit func(record.Frame) bool) {
	for _, name := range segments {
		err := scanBatches(name, func(f record.Frame, _ int64) error {
			if !visit(f) {
				return io.EOF
			}
			return nil
		})
		if err != nil {
			return
		}
	}
}

func hasRecords(segments []string) (found bool) {
	scanWhile(segments, func(f record.Frame) bool {
		found = f.Count > 0
		return !found
	})
	return found
}

func isTooOld(segments []string, age int64, by time.Time) bool {
	deadline := by.Add(-time.Duration(age))
	var newest time.Time
	scanWhile(segments[:1], func(f record.Frame) bool {
		newest = later(newest, f.MaxTimestamp)
		return newest.Before(deadline)
	})
	return newest.UnixMilli() > 0 && newest.Before(deadline) // a batch without a timestamp has -1
}

// isTooLarge takes a batch's timestamp for the time of its arrival.
func isTooLarge(segments []string, bytes int64, by time.Time) bool {
	var size int64
	scanWhile(segments[1:], func(f record.Frame) bool {
		if f.MaxTimestamp.Before(by) {
			size += int64(len(f.Bytes))
		}
		return size < bytes
	})
	return size >= bytes
}

func abbreviate(names []string) string {
	const shown = 5
	if len(names) <= shown+1 {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more topics", strings.Join(names[:shown], ", "), len(names)-shown)
}
