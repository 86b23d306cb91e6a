package topic

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// Settings are a topic's configuration, with Kafka's names, values and meanings. A topic stores only the settings that
// were set. The others have the broker's default.
type Settings map[string]string

// Setting describes a topic setting.
type Setting struct {
	Name    string
	Kind    string // Kafka's config type: "long", "int", "double", "boolean", "string" or "list"
	Default string
	Want    string // human-readable description of the valid values
	Doc     string
	// Broker names the broker setting that supplies the default, if any.
	Broker string
	// Former is true if Kafka has removed the setting. Kafka clients see it only if it is set explicitly.
	Former bool

	check func(string) bool
}

// AllSettings returns all topic settings, sorted by name. The caller must not modify the slice.
func AllSettings() []Setting { return allSettings }

// SettingByName returns the named setting, or a *SettingError.
func SettingByName(name string) (Setting, error) {
	i, found := slices.BinarySearchFunc(allSettings, name, func(s Setting, name string) int { return strings.Compare(s.Name, name) })
	if !found {
		return Setting{}, &SettingError{Name: name}
	}
	return allSettings[i], nil
}

// SettingError reports an unknown setting or an invalid value.
type SettingError struct {
	Name, Value string
	Want        string // the valid values; empty if the setting is unknown
}

func (e *SettingError) Error() string {
	if e.Want == "" {
		return fmt.Sprintf("unknown setting %q", e.Name)
	}
	return fmt.Sprintf("invalid setting %s=%q: must be %s", e.Name, e.Value, e.Want)
}

func (*SettingError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.InvalidConfig
}

// Check returns a *SettingError for the first invalid setting in name order.
func (s Settings) Check() error {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		d, err := SettingByName(name)
		if err != nil {
			return err
		}
		if !d.check(canonical(d.Kind, s[name])) {
			return &SettingError{Name: name, Value: s[name], Want: d.Want}
		}
	}
	return nil
}

// Canonical returns the settings in stored form: whitespace around values and list elements is trimmed, and booleans
// are lowercased. Unknown settings are unchanged.
func (s Settings) Canonical() Settings {
	if len(s) == 0 {
		return nil
	}
	out := make(Settings, len(s))
	for name, v := range s {
		out[name] = v
		if d, err := SettingByName(name); err == nil {
			out[name] = canonical(d.Kind, v)
		}
	}
	return out
}

// Typed returns the values as the user typed them, for those settings whose canonical form differs ("TRUE" versus
// "true"). The broker stores both forms, so that a client reads back exactly the value it wrote.
func (s Settings) Typed() Settings {
	out := maps.Clone(s)
	stored := s.Canonical()
	maps.DeleteFunc(out, func(name, v string) bool { return stored[name] == v })
	if len(out) == 0 {
		return nil
	}
	return out
}

func canonical(kind, v string) string {
	v = strings.TrimSpace(v)
	switch kind {
	case "boolean":
		return strings.ToLower(v)
	case "list":
		elements := strings.Split(v, ",")
		for i := range elements {
			elements[i] = strings.TrimSpace(elements[i])
		}
		return strings.Join(elements, ",")
	}
	return v
}

// With returns a copy of s with changes applied. A nil value removes the setting.
func (s Settings) With(changes map[string]*string) Settings {
	out := maps.Clone(s)
	if out == nil {
		out = Settings{}
	}
	for name, v := range changes {
		if v == nil {
			delete(out, name)
		} else {
			out[name] = *v
		}
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

// Number returns the value of an integer setting, and whether it is set.
func (s Settings) Number(name string) (n int64, ok bool) {
	v, ok := s[name]
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseInt(v, 10, 64)
	return n, err == nil
}

// Duration returns the value of a millisecond setting, and whether it is set. It saturates at the maximum Duration.
func (s Settings) Duration(name string) (time.Duration, bool) {
	n, ok := s.Number(name)
	if n > math.MaxInt64/int64(time.Millisecond) {
		return math.MaxInt64, ok
	}
	return time.Duration(n) * time.Millisecond, ok
}

// Unclean reports whether unclean leader election is enabled.
func (s Settings) Unclean() bool { return s["unclean.leader.election.enable"] == "true" }

// Compacts reports whether cleanup.policy includes compact.
func (s Settings) Compacts() bool { return strings.Contains(s["cleanup.policy"], "compact") }

// Deletes reports whether the topic's cleanup.policy lets retention delete old records.
func (s Settings) Deletes() bool {
	policy, set := s["cleanup.policy"]
	return !set || strings.Contains(policy, "delete")
}
