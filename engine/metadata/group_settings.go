package metadata

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"logbook/engine/topic"
)

// Group settings, named as in Kafka.
const (
	ConsumerSession    = "consumer.session.timeout.ms"
	ConsumerHeartbeats = "consumer.heartbeat.interval.ms"
	ShareSession       = "share.session.timeout.ms"
	ShareHeartbeats    = "share.heartbeat.interval.ms"
	ShareStart         = "share.auto.offset.reset"
	ShareIsolation     = "share.isolation.level"
	ShareLock          = "share.record.lock.duration.ms"
	ShareDeliveries    = "share.delivery.count.limit"
	ShareWindow        = "share.partition.max.record.locks"
)

// GroupSetting describes a group setting.
type GroupSetting struct {
	Name, Kind, Doc string
	Least, Most     int64 // bounds of a numeric setting
	Default         int64 // default of a numeric setting

	defaultText string // default of a string setting
	want        string
	check       func(string) bool
}

// GroupSettings returns all group settings, sorted by name.
func GroupSettings() []GroupSetting { return groupSettings }

var groupSettings = []GroupSetting{
	{Name: ConsumerHeartbeats, Kind: "int", Least: 100, Most: 60_000, Default: 5000, Doc: "heartbeat interval in ms for KIP-848 consumers"},
	{Name: ConsumerSession, Kind: "int", Least: 1000, Most: 1_800_000, Default: 45_000, Doc: "session timeout in ms for KIP-848 consumers"},
	{Name: ShareStart, Kind: "string", defaultText: "latest", want: "latest, earliest, or by_duration: with a duration such as PT1H", check: func(v string) bool {
		d, ok := strings.CutPrefix(v, "by_duration:")
		return v == "latest" || v == "earliest" || ok && parseISODuration(d) >= 0
	}, Doc: "where a share group starts in a partition that it has never read"},
	{Name: ShareDeliveries, Kind: "int", Least: 2, Most: 100, Default: 5, Doc: "maximum delivery attempts for a record in a share group"},
	{Name: ShareHeartbeats, Kind: "int", Least: 100, Most: 60_000, Default: 5000, Doc: "heartbeat interval in ms for share group members"},
	{
		Name: ShareIsolation, Kind: "string", defaultText: "read_uncommitted", want: "read_uncommitted or read_committed",
		check: func(v string) bool { return v == "read_uncommitted" || v == "read_committed" },
		Doc:   "whether a share group receives records of open or aborted transactions",
	},
	{Name: ShareWindow, Kind: "int", Least: 100, Most: 10_000, Default: 2000, Doc: "maximum in-flight records per partition in a share group"},
	{Name: ShareLock, Kind: "int", Least: 1000, Most: 3_600_000, Default: 30_000, Doc: "how long in ms a share group member holds an acquired record"},
	{Name: ShareSession, Kind: "int", Least: 1000, Most: 1_800_000, Default: 45_000, Doc: "session timeout in ms for share group members"},
}

// Value is the setting's default, as text.
func (s GroupSetting) Value() string {
	if s.check != nil {
		return s.defaultText
	}
	return strconv.FormatInt(s.Default, 10)
}

// GroupSettingsRecord holds the settings of a group, which need not exist yet.
type GroupSettingsRecord struct {
	Group    string         `json:"group"`
	Settings topic.Settings `json:"settings,omitempty"`
}

// Check returns a *topic.SettingError if a setting is unknown or invalid.
func (r *GroupSettingsRecord) Check() error { return checkGroupSettings(r.Settings) }

func checkGroupSettings(settings topic.Settings) error {
	for name, v := range settings {
		i := slices.IndexFunc(groupSettings, func(s GroupSetting) bool { return s.Name == name })
		if i < 0 {
			return &topic.SettingError{Name: name}
		}
		s := groupSettings[i]
		if s.check != nil {
			if !s.check(v) {
				return &topic.SettingError{Name: name, Value: v, Want: s.want}
			}
			continue
		}
		if n, err := strconv.ParseInt(v, 10, 64); err != nil || n < s.Least || n > s.Most {
			return &topic.SettingError{Name: name, Value: v, Want: fmt.Sprintf("a number from %d to %d", s.Least, s.Most)}
		}
	}
	return nil
}

// GroupSettings returns a group's explicit settings. The caller must not modify them.
func (i *Image) GroupSettings(name string) topic.Settings {
	if r := i.groups[name]; r != nil {
		return r.Settings
	}
	return nil
}

// GroupNumber returns the value of a group's numeric setting, or its default.
func (i *Image) GroupNumber(group, name string) int64 {
	if n, ok := i.GroupSettings(group).Number(name); ok {
		return n
	}
	at := slices.IndexFunc(groupSettings, func(s GroupSetting) bool { return s.Name == name })
	return groupSettings[at].Default
}

// ConfiguredGroups returns the sorted names of the groups that have explicit settings.
func (i *Image) ConfiguredGroups() (out []string) {
	for name, r := range i.groups {
		if len(r.Settings) > 0 {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// StartAgo returns the duration in share.auto.offset.reset=by_duration:..., or false if the setting has another form.
func StartAgo(s topic.Settings) (time.Duration, bool) {
	d, ok := strings.CutPrefix(s[ShareStart], "by_duration:")
	return parseISODuration(d), ok
}

var isoDurationPattern = regexp.MustCompile(`^P(?:(\d{1,5})D)?(?:T(?:(\d{1,6})H)?(?:(\d{1,8})M)?(?:(\d{1,9})S)?)?$`)

// parseISODuration parses an ISO 8601 duration in days and smaller units. It returns -1 if s is invalid.
func parseISODuration(s string) time.Duration {
	m := isoDurationPattern.FindStringSubmatch(s)
	if m == nil || strings.Join(m[1:], "") == "" {
		return -1
	}
	var d time.Duration
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		n, _ := strconv.Atoi("0" + m[i+1])
		d += time.Duration(n) * unit
	}
	return d
}
