package controller

import (
	"maps"
	"strings"

	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// BrokerSettingsChange alters a broker's dynamic settings, or the cluster-wide defaults if Broker is replica.None.
type BrokerSettingsChange struct {
	Broker   replica.BrokerID   `json:"broker"`
	Settings map[string]*string `json:"settings"` // a nil value removes the setting
	// Edits take precedence over Settings.
	Edits ListEdits `json:"edits,omitempty"`
	// Metrics, if set, names the client metrics subscription (KIP-714) that Settings applies to.
	Metrics string `json:"client_metrics,omitempty"`
	// OnlyNew restricts the change to a new cluster: one that has never had a topic and has no cluster-wide settings.
	OnlyNew bool `json:"only_new,omitempty"`
}

// Record returns the metadata record for the change.
//
// Errors: *topic.SettingError, *BrokerError.
func (c BrokerSettingsChange) Record(image *metadata.Image) (*metadata.BrokerSettingsRecord, error) {
	if _, known := image.Broker(c.Broker); !known && c.Broker != replica.None {
		return nil, &BrokerError{"unknown broker id"}
	}
	r := &metadata.BrokerSettingsRecord{ID: c.Broker, Settings: image.BrokerSettings(c.Broker)}
	if c.Broker == replica.None {
		for _, name := range image.AllClientMetrics() {
			r.Metrics = withMetrics(r.Metrics, name, image.ClientMetrics(name))
		}
	}
	if c.Metrics != "" {
		current := image.ClientMetrics(c.Metrics)
		r.Metrics = withMetrics(r.Metrics, c.Metrics, current.With(c.Edits.Resolve(current, c.Settings)))
		return r, (&metadata.BrokerSettingsRecord{Metrics: r.Metrics}).Check()
	}
	changes := c.Edits.Resolve(r.Settings, c.Settings)
	r.Settings = r.Settings.With(changes)
	for name, v := range r.Settings {
		r.Settings[name] = strings.TrimSpace(v) // Kafka trims values too
	}
	requested := metadata.BrokerSettingsRecord{Settings: onlyChanged(r.Settings, changes)}
	return r, requested.Check()
}

// onlyChanged returns the settings that a request names. The others are not checked again,
// because a later release may have stored them.
func onlyChanged(all topic.Settings, changes map[string]*string) topic.Settings {
	changed := topic.Settings{}
	for name, value := range all {
		if changes[name] != nil {
			changed[name] = value
		}
	}
	return changed
}

// withMetrics stores the settings of a client metrics subscription in the map. Empty settings delete the subscription.
func withMetrics(all map[string]topic.Settings, name string, settings topic.Settings) map[string]topic.Settings {
	if all == nil {
		all = map[string]topic.Settings{}
	}
	all[name] = settings
	if len(settings) == 0 {
		delete(all, name)
	}
	return all
}

// Records returns the metadata records to commit for the change: one record, or none if no setting would change.
// An edit always has a record, because the image may owe its result to a change that is never committed.
func (c BrokerSettingsChange) Records(image *metadata.Image) ([]metadata.Record, error) {
	if c.OnlyNew && !IsNew(image) {
		return nil, nil
	}
	r, err := c.Record(image)
	if err != nil {
		return nil, err
	}
	unchanged := maps.Equal(r.Settings, image.BrokerSettings(c.Broker)) &&
		maps.Equal(r.Metrics[c.Metrics], image.ClientMetrics(c.Metrics))
	if unchanged && len(c.Edits) == 0 {
		return nil, nil
	}
	return []metadata.Record{{BrokerSettings: r}}, nil
}

// IsNew reports whether a cluster has never had a topic and has no cluster-wide dynamic settings.
func IsNew(image *metadata.Image) bool {
	return len(image.Topics()) == 0 && len(image.AllDeleted()) == 0 && len(image.BrokerSettings(replica.None)) == 0
}

// GroupSettingsChange changes settings of a group.
type GroupSettingsChange struct {
	Group    string             `json:"group"`
	Settings map[string]*string `json:"settings"` // a nil value removes the setting
}

// Record returns the metadata record for the change.
//
// Errors: *topic.SettingError.
func (c GroupSettingsChange) Record(image *metadata.Image) (*metadata.GroupSettingsRecord, error) {
	r := &metadata.GroupSettingsRecord{Group: c.Group, Settings: image.GroupSettings(c.Group).With(c.Settings)}
	requested := metadata.GroupSettingsRecord{Settings: onlyChanged(r.Settings, c.Settings)}
	return r, requested.Check()
}

// Records returns the metadata records to commit for the change: one record, or none if no setting would change.
func (c GroupSettingsChange) Records(image *metadata.Image) ([]metadata.Record, error) {
	r, err := c.Record(image)
	if err != nil || maps.Equal(r.Settings, image.GroupSettings(c.Group)) {
		return nil, err
	}
	return []metadata.Record{{GroupSettings: r}}, nil
}
