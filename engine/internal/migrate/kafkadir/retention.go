package kafkadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// inheritedFile, in Logbook's data directory, lists the retention that topics inherit from Logbook. Kafka applies its own
// defaults to a topic that it takes back, and deletes after seven days what Logbook would keep forever. So those values
// are written to Kafka's metadata as topic settings, and the list keeps Logbook from importing them as the topic's own.
const inheritedFile = "kafka-inherited-retention.json"

var retentionSettings = []string{"cleanup.policy", "retention.bytes", "retention.ms"}

// inheritance is a topic's entry in inheritedFile, whose keys are topic IDs.
type inheritance struct {
	Created  bool           `json:"created_by_logbook,omitempty"`
	Settings topic.Settings `json:"settings,omitempty"`
}

func (k *WriteBack) loadInherited() error {
	data, err := os.ReadFile(k.inheritedPath)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(data, &k.inherited)
	}
	if err != nil {
		return &LayoutError{Path: k.inheritedPath, Reason: fmt.Sprintf("%v; delete the file to keep the retention that Kafka has for each topic", err)}
	}
	return nil
}

// ownSettings returns a Kafka topic's settings, without the inherited ones that Logbook wrote and nobody has changed.
func (k *WriteBack) ownSettings(t Topic) topic.Settings {
	own, inherited := maps.Clone(t.Settings), k.inherited[t.ID.String()].Settings
	maps.DeleteFunc(own, func(name, value string) bool { return inherited[name] == value })
	return own
}

// saveInherited decides which inherited settings each topic takes to Kafka. A topic that Kafka created does not take
// Logbook's built-in defaults, because unlimited retention would override what Kafka's operator chose.
func (k *WriteBack) saveInherited(image *metadata.Image, effective func(*metadata.Topic) []topic.EffectiveSetting) error {
	all := map[string]inheritance{}
	var reverting []string
	for _, name := range image.Topics() {
		if name == groupsTopic || isKafkaInternal(name) {
			continue
		}
		t := image.Topic(name)
		entry := inheritance{Created: k.dir.kraft.topics[t.ID] == nil || k.inherited[t.ID.String()].Created, Settings: topic.Settings{}}
		for _, s := range effective(t) {
			switch {
			case !slices.Contains(retentionSettings, s.Name), s.Source == topic.SourceTopic:
			case entry.Created || s.Source != topic.SourceDefault:
				entry.Settings[s.Name] = s.Value
			case s.Name == "retention.ms" && t.Settings.Deletes():
				reverting = append(reverting, name)
			}
		}
		if entry.Created || len(entry.Settings) > 0 {
			all[t.ID.String()] = entry
		}
	}
	if k.saved == nil && len(reverting) > 0 {
		k.logger.Warn("these topics have no retention.ms, so Logbook keeps their records, and Kafka will apply its default when it takes them back; "+
			"to keep them there too, run: logbook topic alter TOPIC --set retention.ms=-1",
			"topics", strings.Join(reverting, " "))
	}
	if maps.EqualFunc(all, k.inherited, func(a, b inheritance) bool { return a.Created == b.Created && maps.Equal(a.Settings, b.Settings) }) {
		return nil
	}
	return storeJSON(k.inheritedPath, all, &k.inherited)
}
