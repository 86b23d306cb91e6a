package metadata

import (
	"encoding/json"
	"maps"
	"slices"

	"logbook/engine/topic"
)

// Older brokers reject records with unknown settings or quotas, but ignore unknown JSON fields. To allow rolling
// upgrades, a record therefore stores newer settings in a separate field.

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
	return nil
}
