package metadata

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/replica"
	"logbook/engine/topic"
)

// ClientMetricsSettings returns the settings of a client metrics subscription (KIP-714). Like Kafka without a
// telemetry plugin, Logbook stores subscriptions but collects no client metrics.
func ClientMetricsSettings() []BrokerSetting { return clientMetricsSettings }

var clientMetricsSettings = []BrokerSetting{
	{Name: "interval.ms", Kind: "int", Default: new("300000"), Doc: "client push interval in ms, from 100 to 3600000; without effect"},
	{Name: "match", Kind: "list", Default: new(""), Doc: "client selectors, such as client_software_name=.*; without effect"},
	{Name: "metrics", Kind: "list", Default: new(""), Doc: "metric name prefixes; without effect"},
}

// checkMetrics validates one setting of a client metrics subscription (KIP-714).
func checkMetrics(name, v string) error {
	switch name {
	case "metrics":
		return nil
	case "interval.ms":
		if n, err := strconv.Atoi(v); err != nil || n < 100 || n > 3_600_000 {
			return &topic.SettingError{Name: name, Value: v, Want: "a number from 100 to 3600000"}
		}
		return nil
	case "match":
		for e := range strings.SplitSeq(v, ",") {
			if what, _, ok := strings.Cut(e, "="); v != "" && (!ok || strings.TrimSpace(what) == "") {
				return &topic.SettingError{Name: name, Value: v, Want: "a list like client_software_name=.*,client_id=a.*"}
			}
		}
		return nil
	}
	return &topic.SettingError{Name: name}
}

// ClientMetrics returns the settings of the named subscription, or nil. The caller must not modify them.
func (i *Image) ClientMetrics(name string) topic.Settings {
	if r := i.settings[replica.None]; r != nil {
		return r.Metrics[name]
	}
	return nil
}

// AllClientMetrics returns the sorted names of all client metrics subscriptions (KIP-714).
func (i *Image) AllClientMetrics() []string {
	if r := i.settings[replica.None]; r != nil {
		return slices.Sorted(maps.Keys(r.Metrics))
	}
	return nil
}
