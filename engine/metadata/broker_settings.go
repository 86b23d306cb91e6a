package metadata

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/replica"
	"logbook/engine/topic"
)

// Dynamic broker settings, named as in Kafka.
const (
	CleanerBackoff   = "log.cleaner.backoff.ms"              // interval between retention and compaction checks
	OffsetsRetention = "offsets.retention.minutes"           // how long an empty group keeps its committed offsets
	ReplicationRate  = "follower.replication.throttled.rate" // bytes per second for replicas outside the ISR
	MaxTransaction   = "transaction.max.timeout.ms"          // maximum transaction timeout that a producer may request

	ProducerExpiration = "producer.id.expiration.ms" // how long a partition keeps the state of an idle producer
)

// baseBrokerSettings lists the broker settings that every Logbook release accepts. Newer settings go in a separate
// JSON field of the metadata record, which older brokers ignore.
var baseBrokerSettings = []string{CleanerBackoff, ReplicationRate}

// BrokerSetting describes a Kafka broker setting.
type BrokerSetting struct {
	Name    string
	Kind    string  // Kafka's name for the value's type, such as "int", "list" or "class"
	Default *string // nil if there is no default
	Dynamic bool    // can be changed at run time
	Doc     string

	lo, hi *int64
	values []string
}

//go:embed kafka_broker_settings.tsv
var kafkaBrokers string

// brokerSettings is sorted by name.
var brokerSettings = readBrokerSettings(kafkaBrokers)

// BrokerSettings returns all broker settings, sorted by name. The caller must not modify the slice.
func BrokerSettings() []BrokerSetting { return brokerSettings }

func readBrokerSettings(table string) (out []BrokerSetting) {
	docs := map[string]string{
		CleanerBackoff:   "interval in ms between retention and compaction checks (LOGBOOK_MAINTAIN_EVERY)",
		OffsetsRetention: "minutes until the committed offsets of an empty group expire; 2147483647 is never",
		ReplicationRate:  "replication limit in bytes per second for replicas outside the ISR (LOGBOOK_CATCH_UP_RATE)",
		MaxTransaction:   "maximum transaction.timeout.ms that a producer may request",

		ProducerExpiration: "time in ms after which a partition forgets an idle idempotent producer; the default is one day",
	}
	for _, t := range topic.AllSettings() {
		if t.Broker != "" {
			docs[t.Broker] = "default for the topic setting " + t.Name + ": " + t.Doc
			if slices.Contains(optInSettings, t.Name) {
				docs[t.Broker] = "accepted for Kafka compatibility, without effect; set " + t.Name + " on the topic"
			}
		}
	}
	number := func(s string) *int64 {
		if n, err := strconv.ParseInt(s, 10, 64); err == nil {
			return &n
		}
		return nil
	}
	for line := range strings.Lines(table) {
		f := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if strings.HasPrefix(line, "#") {
			continue
		}
		s := BrokerSetting{Name: f[0], Kind: f[1], lo: number(f[3]), hi: number(f[4]), Dynamic: f[6] == "dynamic", Doc: docs[f[0]]}
		if f[2] != "-" {
			value := strings.Trim(f[2], `"`)
			s.Default = &value
		}
		if f[5] != "-" {
			s.values = strings.Split(f[5], ",")
		}
		if s.Doc == "" {
			s.Doc = "accepted for Kafka compatibility, without effect"
		}
		out = append(out, s)
	}
	return out
}

// checkValue returns "" for a valid value. For an invalid one, it returns a description of the accepted values.
func (s BrokerSetting) checkValue(v string) string {
	whole := func(hi int64) string {
		lo := int64(math.MinInt64)
		if s.lo != nil {
			lo = *s.lo
		}
		if s.hi != nil {
			hi = *s.hi
		}
		if n, err := strconv.ParseInt(v, 10, 64); err != nil || n < lo || n > hi {
			return fmt.Sprintf("a number from %d to %d", lo, hi)
		}
		return ""
	}
	switch s.Kind {
	case "int":
		return whole(math.MaxInt32)
	case "short":
		return whole(math.MaxInt16)
	case "long":
		return whole(math.MaxInt64)
	case "double":
		if n, err := strconv.ParseFloat(v, 64); err != nil || math.IsNaN(n) {
			return "a number"
		}
	case "boolean":
		if v != "true" && v != "false" {
			return "true or false"
		}
	}
	for e := range strings.SplitSeq(v, ",") {
		if s.values != nil && !slices.Contains(s.values, e) && (v != "" || s.Kind != "list") {
			return "one of " + strings.Join(s.values, ", ")
		}
	}
	return ""
}

// BrokerSettingsRecord holds a broker's dynamic settings, or the cluster-wide defaults if ID is replica.None.
type BrokerSettingsRecord struct {
	ID       replica.BrokerID `json:"id"`
	Settings topic.Settings   `json:"settings,omitempty"`
	// Metrics holds client metrics subscriptions (KIP-714) by name. It is used only in the record of cluster-wide
	// settings.
	Metrics map[string]topic.Settings `json:"client_metrics,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (r BrokerSettingsRecord) MarshalJSON() ([]byte, error) {
	type plain BrokerSettingsRecord
	out := struct {
		plain
		Later topic.Settings `json:"later_settings,omitempty"`
	}{plain: plain(r)}
	out.Settings, out.Later = splitByVersion(r.Settings, baseBrokerSettings)
	return json.Marshal(out)
}

// UnmarshalJSON implements json.Unmarshaler.
func (r *BrokerSettingsRecord) UnmarshalJSON(data []byte) error {
	type plain BrokerSettingsRecord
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

// setElsewhere says where to set the dynamic broker settings of Kafka that Logbook takes only in another place.
var setElsewhere = map[string]string{
	"min.insync.replicas":            "set on each topic, or for all topics at startup with LOGBOOK_MIN_IN_SYNC",
	"unclean.leader.election.enable": "set on each topic; it has no broker-wide default",
}

// Check returns a *topic.SettingError if a setting is unknown, invalid or not dynamic.
func (r *BrokerSettingsRecord) Check() error {
	return cmp.Or(r.checkSubscriptions(), checkBrokerSettings(r.Settings))
}

func (r *BrokerSettingsRecord) checkSubscriptions() error {
	for _, set := range r.Metrics {
		for name, v := range set {
			if err := checkMetrics(name, v); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkBrokerSettings(settings topic.Settings) error {
	for name, v := range settings {
		i, known := slices.BinarySearchFunc(brokerSettings, name, func(s BrokerSetting, name string) int { return strings.Compare(s.Name, name) })
		if where := setElsewhere[name]; where != "" {
			return &topic.SettingError{Name: name, Value: v, Want: where}
		}
		if !known {
			return &topic.SettingError{Name: name}
		}
		if !brokerSettings[i].Dynamic {
			return &topic.SettingError{Name: name, Value: v, Want: "set at startup; it cannot be changed at run time"}
		}
		if want := brokerSettings[i].checkValue(v); want != "" {
			return &topic.SettingError{Name: name, Value: v, Want: want}
		}
	}
	return nil
}

// BrokerSettings returns the dynamic settings stored for id, without cluster-wide defaults. The caller must not modify
// them.
func (i *Image) BrokerSettings(id replica.BrokerID) topic.Settings {
	if r := i.settings[id]; r != nil {
		return r.Settings
	}
	return nil
}

// BrokerSetting returns an integer dynamic setting of a broker, falling back to the cluster-wide value. It returns
// false if neither is set.
func (i *Image) BrokerSetting(id replica.BrokerID, name string) (int64, bool) {
	for _, of := range []replica.BrokerID{id, replica.None} {
		if v, ok := i.BrokerSettings(of)[name]; ok {
			n, err := strconv.ParseInt(v, 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}
