package takeover

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"logbook/engine/internal/broker/topicconfig"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/topic"
)

// coarseSettings are Kafka's other names for two broker settings in ms, from the lowest precedence.
var coarseSettings = []struct {
	name, precise string
	unit          time.Duration
}{
	{"log.retention.hours", "log.retention.ms", time.Hour},
	{"log.retention.minutes", "log.retention.ms", time.Minute},
	{"log.roll.hours", "log.roll.ms", time.Hour},
}

// topicDefaults converts Kafka's broker settings to the topic settings whose defaults they are.
func topicDefaults(broker map[string]string) (topic.Settings, error) {
	values := map[string]string{}
	for _, s := range coarseSettings {
		text, ok := broker[s.name]
		if !ok {
			continue
		}
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
		if err != nil {
			return nil, fmt.Errorf("%s must be an integer, not %q", s.name, text)
		}
		values[s.precise] = strconv.FormatInt(n*s.unit.Milliseconds(), 10)
	}
	maps.Copy(values, broker)

	defaults := topic.Settings{}
	for _, s := range topic.AllSettings() {
		value, ok := values[s.Broker]
		if !ok || !topicconfig.InheritsFromBroker(s) || !topicconfig.HasEffect(s) {
			continue
		}
		value = kafkadir.ReadSetting(s.Name, value)
		if err := (topic.Settings{s.Name: value}).Check(); err != nil {
			return nil, fmt.Errorf("%s cannot be the default of topics: %w", s.Broker, err)
		}
		defaults[s.Name] = value
	}
	return defaults, nil
}

// ignoredDefaults lists, as NAME=VALUE, the broker settings that topics do not inherit in Logbook.
// It omits min.insync.replicas, which means nothing to a single broker.
func ignoredDefaults(broker map[string]string) (out []string) {
	for _, s := range topic.AllSettings() {
		value := broker[s.Broker]
		if value != "" && value != s.Default && !topicconfig.InheritsFromBroker(s) && s.Name != "min.insync.replicas" {
			out = append(out, s.Broker+"="+value)
		}
	}
	return out
}

// mergeDefaults returns the topic defaults that Kafka applied: its dynamic settings, and then those
// of server.properties. It leaves out those that a flag replaces.
func mergeDefaults(d *kafkadir.Directory, file topic.Settings, isFlagSet func(flag string) bool) (topic.Settings, error) {
	stored := d.BrokerSettings()
	for _, s := range coarseSettings {
		delete(stored, s.name) // Kafka's controller stores these, but its broker ignores them
	}
	dynamic, err := topicDefaults(stored)
	if err != nil {
		return nil, fmt.Errorf("takeover: a dynamic broker setting in %s: %w; start Kafka, and change it", d.Path, err)
	}

	defaults := topic.Settings{}
	maps.Copy(defaults, file)
	maps.Copy(defaults, dynamic)
	for name, flag := range retentionFlags {
		if isFlagSet(flag) {
			delete(defaults, name)
		}
	}
	return defaults, nil
}

// adoptDefaults returns those of Kafka's topic defaults that apply, and logs the outcome.
func adoptDefaults(defaults topic.Settings, k *kafkadir.WriteBack, logger *slog.Logger) topic.Settings {
	if len(defaults) == 0 {
		return nil
	}
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(defaults)) {
		pairs = append(pairs, name+"="+defaults[name])
	}

	if k.IgnoresTopicDefaults() {
		logger.Warn("Kafka's topic defaults are not imported, because an earlier release has served this "+
			"directory without them; see --retention-age, --retention-bytes, and logbook topic alter --set",
			"not taken", strings.Join(pairs, " "))
		return nil
	}
	logger.Info("topics inherit Kafka's defaults", "defaults", strings.Join(pairs, " "))
	return defaults
}
