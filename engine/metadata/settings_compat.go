package metadata

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"logbook/engine/topic"
)

// Older brokers reject records with unknown settings or quotas, but ignore unknown JSON fields. To allow rolling
// upgrades, a record therefore stores newer settings in a separate field.
//
// From 1.5 on, a broker also keeps and ignores the stored settings of a later release, so that
// using a new setting does not prevent a rollback.

// baseTopicSettings lists the topic settings that every Logbook release accepts.
var baseTopicSettings = []string{
	"cleanup.policy", "compression.type", "delete.retention.ms", "max.message.bytes", "message.timestamp.type", "min.compaction.lag.ms", "min.insync.replicas",
	"retention.bytes", "retention.ms", "segment.bytes", "segment.ms", "unclean.leader.election.enable",
}

// splitByVersion splits settings into those that every Logbook release accepts (baseNames) and those added in later
// releases.
func splitByVersion[M ~map[string]V, V any](all M, baseNames []string) (known, later M) {
	for name, v := range all {
		part := &known
		if !slices.Contains(baseNames, name) {
			part = &later
		}
		if *part == nil {
			*part = M{}
		}
		(*part)[name] = v
	}
	return known, later
}

// mergeSettings recombines the settings that were stored in two fields for compatibility with older releases.
func mergeSettings[M ~map[string]V, V any](known, later M) M {
	if known == nil {
		return later
	}
	maps.Copy(known, later)
	return known
}

// MarshalJSON implements json.Marshaler.
func (r TopicRecord) MarshalJSON() ([]byte, error) {
	type plain TopicRecord
	out := struct {
		plain
		Later topic.Settings `json:"later_settings,omitempty"`
	}{plain: plain(r)}
	out.Settings, out.Later = splitByVersion(r.Settings, baseTopicSettings)
	// Older brokers reject an empty cleanup.policy, so move it to the JSON field that they ignore.
	if policy, set := out.Settings["cleanup.policy"]; set && policy == "" {
		out.Later = out.Later.With(map[string]*string{"cleanup.policy": &policy})
		delete(out.Settings, "cleanup.policy")
	}
	out.Later = mergeSettings(out.Later, r.keptSettings())
	return json.Marshal(out)
}

// UnmarshalJSON implements json.Unmarshaler.
func (r *TopicRecord) UnmarshalJSON(data []byte) error {
	type plain TopicRecord
	in := struct {
		*plain
		Later topic.Settings `json:"later_settings"`
	}{plain: (*plain)(r)}
	if err := json.Unmarshal(data, &in); err != nil {
		return err
	}
	r.Settings = mergeSettings(r.Settings, in.Later)

	r.ignored = nil
	for name, value := range r.Settings {
		setting := topic.Settings{name: value}
		_, later := in.Later[name] // a new value of an old setting is stored there too
		if err := setting.Check(); isUnknownSetting(err) || (later && err != nil) {
			r.ignored = mergeSettings(r.ignored, setting)
			delete(r.Settings, name)
		}
	}

	// Any name in ActiveFlushSettings defers fsync, so one that is ignored must not stay there.
	r.ActiveFlushSettings = slices.DeleteFunc(r.ActiveFlushSettings, func(name string) bool {
		_, ignored := r.ignored[name]
		return ignored
	})
	return nil
}

// keptSettings returns the ignored settings, except those that have been given a new value.
func (r *TopicRecord) keptSettings() topic.Settings {
	kept := maps.Clone(r.ignored)
	for name := range r.Settings {
		delete(kept, name)
	}
	return kept
}

func isUnknownSetting(err error) bool {
	e, ok := errors.AsType[*topic.SettingError](err)
	return ok && e.Want == ""
}

// checkStored checks each of a broker's or a group's stored settings, and accepts unknown names.
func checkStored(settings topic.Settings, check func(topic.Settings) error) error {
	for name, value := range settings {
		if err := check(topic.Settings{name: value}); err != nil && !isUnknownSetting(err) {
			return err
		}
	}
	return nil
}
