package kafkadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/metadata"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// settingsFile, in Logbook's data directory, holds a settingsState.
const settingsFile = "kafka-settings.json"

type settingsState struct {
	// Groups has the settings in Kafka's metadata log when Logbook last read or wrote them. Only
	// what Kafka has changed since is imported, so a takeover undoes no change made under Logbook.
	Groups map[string]topic.Settings `json:"groups"`
	// IgnoreTopicDefaults is set if release 1.6 or earlier served the directory first. Those
	// ignored Kafka's topic defaults, whose retention would now delete the records that they kept.
	IgnoreTopicDefaults bool `json:"ignore_topic_defaults,omitempty"`
	// Retention is nil until release 1.8 or later has served the directory.
	Retention *servedRetention `json:"retention,omitempty"`
}

// ReadSetting returns the value of a topic setting as Kafka understands it.
func ReadSetting(name, value string) string {
	value = strings.Join(strings.Fields(value), "") // Kafka trims a value, and each item of a list
	n, err := strconv.ParseInt(value, 10, 64)
	if err == nil && n < 0 && slices.Contains(retentionSettings, name) {
		return "-1" // any negative number means unlimited
	}
	return value
}

// GroupSettings returns the explicit settings of the groups that have any.
func (d *Directory) GroupSettings() map[string]topic.Settings {
	all := map[string]topic.Settings{}
	for name, settings := range d.kraft.groupSettings {
		if len(settings) > 0 {
			all[name] = maps.Clone(settings)
		}
	}
	return all
}

// BrokerSettings returns the dynamic settings that apply to the broker, which take precedence over
// its server.properties.
func (d *Directory) BrokerSettings() map[string]string {
	all := map[string]string{}
	maps.Copy(all, d.kraft.brokerSettings[""])
	maps.Copy(all, d.kraft.brokerSettings[strconv.Itoa(d.Node)])
	return all
}

// IgnoresTopicDefaults reports whether the topics must keep Logbook's defaults instead of Kafka's,
// because an earlier release has served them that way.
func (k *WriteBack) IgnoresTopicDefaults() bool { return k.settings.IgnoreTopicDefaults }

// loadSettingsState reads settingsFile or creates it. It must precede the creation of Logbook's
// metadata log, by which it recognizes a directory that an earlier release has served.
func (k *WriteBack) loadSettingsState(data string) error {
	k.settingsPath = filepath.Join(data, settingsFile)
	text, err := os.ReadFile(k.settingsPath)
	if errors.Is(err, fs.ErrNotExist) {
		_, err := os.Stat(filepath.Join(data, metadata.LogName))
		if err := vfs.OS.MkdirAll(data); err != nil {
			return err
		}
		return k.writeSettingsState(settingsState{IgnoreTopicDefaults: !errors.Is(err, fs.ErrNotExist)})
	}

	if err == nil {
		err = json.Unmarshal(text, &k.settings)
	}
	if err != nil {
		return &LayoutError{Path: k.settingsPath, Reason: fmt.Sprintf(
			"%v; delete the file to keep Logbook's settings of groups, and its topic defaults", err)}
	}
	return nil
}

// saveSettingsState notes that Logbook knows the group settings in Kafka's metadata log.
func (k *WriteBack) saveSettingsState() error {
	state := k.settings
	state.Groups = k.dir.GroupSettings()
	if k.settings.Groups != nil && maps.EqualFunc(state.Groups, k.settings.Groups, maps.Equal) {
		return nil
	}
	return k.writeSettingsState(state)
}

func (k *WriteBack) writeSettingsState(state settingsState) error {
	return storeJSON(k.settingsPath, state, &k.settings)
}

// storeJSON replaces a file with value, and then sets the copy in memory.
func storeJSON[T any](path string, value T, inMemory *T) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if err := vfs.WriteFileAtomic(vfs.OS, path, text); err != nil {
		return err
	}

	*inMemory = value
	return nil
}

func isGroupSetting(name, value string) bool {
	r := metadata.GroupSettingsRecord{Settings: topic.Settings{name: value}}
	return r.Check() == nil
}

// unionOfKeys returns the keys of two maps, sorted.
func unionOfKeys[M ~map[string]V, V any](a, b M) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}

// importGroupSettings returns the records that apply Kafka's changes of group settings to Logbook's
// metadata. It warns of the settings that Logbook lacks.
func (k *WriteBack) importGroupSettings(image *metadata.Image) (out []metadata.Record) {
	all, first := k.dir.GroupSettings(), k.settings.Groups == nil
	for _, group := range unionOfKeys(all, k.settings.Groups) {
		before, own := k.settings.Groups[group], image.GroupSettings(group)
		changes := map[string]*string{}
		var unsupported []string
		for _, name := range unionOfKeys(all[group], before) {
			value, set := all[group][name]
			old, wasSet := before[name]
			trimmed := strings.TrimSpace(value) // as Kafka does
			switch {
			case set && !isGroupSetting(name, trimmed):
				unsupported = append(unsupported, name+"="+value)
			case set == wasSet && value == old, first && own[name] != "":
			case set:
				changes[name] = &trimmed
			default:
				changes[name] = nil
			}
		}

		if len(unsupported) > 0 {
			k.logger.Warn("ignoring unsupported group settings", "group", group, "settings", strings.Join(unsupported, ", "))
		}
		if len(changes) > 0 {
			out = append(out, metadata.Record{
				GroupSettings: &metadata.GroupSettingsRecord{Group: group, Settings: own.With(changes)},
			})
		}
	}
	return out
}

// encodeGroupChanges returns the ConfigRecords that give Kafka's groups the settings in image. It
// leaves those that Logbook does not support unchanged. A Kafka without share groups may not know
// the settings of groups, and gets none.
func (k *WriteBack) encodeGroupChanges(image *metadata.Image) (out [][]byte) {
	if k.dir.kraft.shareVersion == 0 {
		return nil
	}

	own, theirs := map[string]topic.Settings{}, k.dir.kraft.groupSettings
	for _, group := range image.ConfiguredGroups() {
		own[group] = image.GroupSettings(group)
	}
	for _, group := range unionOfKeys(own, theirs) {
		for _, name := range unionOfKeys(own[group], theirs[group]) {
			value, set := own[group][name]
			old := strings.TrimSpace(theirs[group][name])
			switch {
			case set && value != old:
				out = append(out, encodeConfig(groupResource, group, name, &value))
			case !set && isGroupSetting(name, old):
				out = append(out, encodeConfig(groupResource, group, name, nil))
			}
		}
	}
	return out
}
