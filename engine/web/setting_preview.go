package web

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/client"
	"logbook/engine/internal/broker/topicconfig"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

type previewQuery struct {
	Name    string `path:"name" maxLength:"249"`
	Setting string `query:"setting" required:"true" maxLength:"249"`
	Value   string `query:"value" maxLength:"4096" doc:"the new value, which may have a unit, as in 7d"`
	Reset   bool   `query:"reset" doc:"preview the default instead of value"`
	Check   bool   `query:"check" default:"true" doc:"look for records that the change would delete"`
}

// settingPreview is the effect of changing a topic setting.
type settingPreview struct {
	Value   string `json:"value" doc:"the new value as the broker reads it, without a unit"`
	Deletes string `json:"deletes,omitempty" doc:"set if the change may delete stored records now; says which"`
}

// numberWithUnit matches a value such as 1y, which quantity.Setting has not converted.
var numberWithUnit = regexp.MustCompile(`^\s*\d.*\pL`)

// expandUnit converts a setting such as 7d to the plain number that brokers take.
func expandUnit(name, typed string) (string, error) {
	value := quantity.Setting(name, typed)
	for suffix, units := range map[string]string{
		".ms":    "ms, s, m, h, d or w, as in 365d",
		".bytes": "kB, MB, GB, TB, KiB, MiB, GiB or TiB, as in 64MiB",
	} {
		if strings.HasSuffix(name, suffix) && numberWithUnit.MatchString(value) {
			return "", huma.Error400BadRequest(fmt.Sprintf("invalid setting %s=%q: the unit must be %s", name, typed, units))
		}
	}
	return value, nil
}

func (a *api) previewSetting(ctx context.Context, c *client.Client, q *previewQuery) (settingPreview, error) {
	value, err := expandUnit(q.Setting, q.Value)
	if err != nil && !q.Reset {
		return settingPreview{}, err
	}
	change := wire.AlterTopic{Name: q.Name, Settings: map[string]*string{q.Setting: &value}}
	if q.Reset {
		change.Settings[q.Setting] = nil
	}
	if err := a.authorize(ctx, "alter_topic", change); err != nil {
		return settingPreview{}, err
	}
	t, err := a.lookUpTopic(ctx, c, q.Name)
	if err != nil {
		return settingPreview{}, err
	}

	overrides := t.Settings.With(change.Settings)
	_, err = topic.SettingByName(q.Setting)
	if err = cmp.Or(err, overrides.Check()); err != nil {
		return settingPreview{}, huma.Error400BadRequest(err.Error())
	}
	overrides = overrides.Canonical()
	before, after := a.settingsWith(t, t.Settings), a.settingsWith(t, overrides)

	out := settingPreview{Value: cmp.Or(overrides[q.Setting], after[q.Setting])}
	if q.Check {
		out.Deletes = describeDeletion(ctx, c, t, resolve(before), resolve(after))
	}
	return out, nil
}

// settingsWith returns the settings that would be in effect if a topic had these overrides.
func (a *api) settingsWith(t *metadata.Topic, overrides topic.Settings) topic.Settings {
	changed := &metadata.Topic{Name: t.Name, Replication: t.Replication, Settings: overrides}
	values := topic.Settings{}
	for _, s := range a.b.Service().EffectiveSettingsOf(changed) {
		values[s.Name] = s.Value
	}
	return values
}

func resolve(values topic.Settings) *topicconfig.Config {
	return topicconfig.Resolve(topicconfig.Input{Topic: values})
}

// isTighter compares two limits, for which 0 means unlimited.
func isTighter[T ~int64](before, after T) bool {
	return after > 0 && (before == 0 || after < before)
}

// describeDeletion says which stored records a change of configuration lets the brokers delete now,
// or returns "" if there are none. It errs on the side of a warning, because the brokers delete
// only whole segments, and compact only closed ones.
func describeDeletion(ctx context.Context, c *client.Client, t *metadata.Topic, before, after *topicconfig.Config) string {
	var age time.Duration
	if isTighter(before.RetentionAge, after.RetentionAge) {
		age = after.RetentionAge
	}
	shrinks := isTighter(before.RetentionBytes, after.RetentionBytes)
	compacts := after.Compact && (!before.Compact ||
		after.MinCompactionLag < before.MinCompactionLag ||
		after.TombstoneRetention < before.TombstoneRetention)
	if age == 0 && !shrinks && !compacts {
		return ""
	}

	partitions := make([]partitionContent, len(t.Partitions))
	err := schedule.Each(len(partitions), maxConcurrentRequests, func(i int) (err error) {
		partitions[i], err = measurePartition(ctx, c, stream.Partition{Topic: t.Name, ID: i}, age, shrinks)
		return err
	})
	if err != nil {
		return fmt.Sprintf("This change may delete records now. The broker could not check: %v.", err)
	}

	var offsets, expired int64
	for _, p := range partitions {
		offsets += p.offsets
		expired += p.expired
	}
	isTooLarge := func(p partitionContent) bool {
		return p.offsets > 0 && (p.bytes == 0 || p.bytes > after.RetentionBytes)
	}

	switch {
	case expired > 0:
		return fmt.Sprintf("This change may delete records now: up to %d of the topic's %d, "+
			"which are older than the retention time. Only whole segments are deleted, so a record "+
			"stays until the newest one in its segment is that old.", expired, offsets)
	case shrinks && slices.ContainsFunc(partitions, isTooLarge):
		return fmt.Sprintf("This change may delete records now: the oldest segments of each partition "+
			"that is larger than %s.", quantity.FormatSize(after.RetentionBytes))
	case compacts && offsets > 0:
		return "This change may delete records now: compaction keeps only the latest record of each key, " +
			"and drops old tombstones."
	}
	return ""
}

// partitionContent is how much a partition holds.
type partitionContent struct {
	offsets int64
	expired int64 // leading offsets that may be older than the retention time
	bytes   int64 // 0 if unknown
}

// measurePartition counts expired offsets only if age is positive, and bytes only if asked to.
func measurePartition(
	ctx context.Context, c *client.Client, p stream.Partition, age time.Duration, withBytes bool,
) (content partitionContent, err error) {
	t := c.Stream().Transport()
	start, err := t.Offset(ctx, p, stream.Earliest, time.Time{})
	if err != nil {
		return content, err
	}
	end, err := t.Offset(ctx, p, stream.HighWatermark, time.Time{})
	if err != nil {
		return content, err
	}
	content.offsets = end - start

	if age > 0 && content.offsets > 0 {
		kept, err := findRetained(ctx, t, p, age)
		if err != nil {
			return content, err
		}
		content.expired = min(kept, end) - start
	}
	if withBytes {
		status, err := c.Status(ctx, p.Topic, p.ID)
		if err != nil {
			return content, err
		}
		content.bytes = status.Bytes
	}
	return content, nil
}

// findRetained returns the first offset that a retention time is sure to keep for now.
func findRetained(ctx context.Context, t stream.Transport, p stream.Partition, age time.Duration) (int64, error) {
	recent, err := t.Offset(ctx, p, stream.AtTime, time.Now().Add(-age))
	if err != nil {
		return 0, err
	}

	// A timestamp in the future counts as the time of the append, which a client cannot see.
	future, err := t.Offset(ctx, p, stream.AtTime, time.Now().Add(maxClockSkew))
	if err != nil || future == recent {
		return math.MaxInt64, err
	}
	return recent, nil
}

// maxClockSkew is how far ahead a timestamp may be, and still be taken for the time of the append.
const maxClockSkew = time.Second
