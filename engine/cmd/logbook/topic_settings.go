package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"logbook/engine/internal/quantity"
	"logbook/engine/topic"
)

// parseSettingChanges parses --set and --unset; a nil value unsets a setting. Sizes and durations may have units, as in
// retention.ms=7d.
func parseSettingChanges(set, unset []string) (map[string]*string, error) {
	out := map[string]*string{}
	for _, s := range set {
		name, value, ok := strings.Cut(s, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !ok || name == "" {
			return nil, usageError{fmt.Errorf("--set %q must be name=value", s)}
		}
		if err := checkSettingName(name); err != nil {
			return nil, err
		}
		value = quantity.Setting(name, value)
		if before := out[name]; before != nil && *before != value {
			return nil, usageError{fmt.Errorf("--set has conflicting values %s=%s and %s=%s", name, *before, name, value)}
		}
		out[name] = &value
	}
	for _, name := range unset {
		if _, both := out[name]; both {
			return nil, usageError{fmt.Errorf("--set and --unset both name the setting %s; use only one of them", name)}
		}
		if _, err := topic.SettingByName(name); err != nil {
			return nil, usageError{fmt.Errorf("--unset: %w", err)}
		}
		out[name] = nil
	}
	return out, nil
}

// warnMissingUnits warns about retention values so small that the unit was probably forgotten.
func warnMissingUnits(w io.Writer, changes map[string]*string) {
	for _, x := range [][2]string{{"retention.ms", "milliseconds; a week is 7d"}, {"retention.bytes", "bytes; add a unit, as in 10GB"}} {
		v := changes[x[0]]
		if v == nil {
			continue
		}
		if n, err := strconv.ParseInt(*v, 10, 64); err == nil && n > 0 && n < 1000 {
			fmt.Fprintf(w, "note: %s=%d deletes records almost immediately, because the value is in %s\n", x[0], n, x[1])
		}
	}
}

// checkSettingName rejects an unknown setting name if it resembles a known one.
func checkSettingName(name string) error {
	if _, err := topic.SettingByName(name); err == nil {
		return nil
	}
	typed := strings.ToLower(strings.ReplaceAll(name, "_", "."))
	unitNote := ""
	for _, unit := range []string{".days", ".hours", ".minutes", ".seconds"} {
		if long, ok := strings.CutSuffix(typed, unit); ok {
			// Replace the time unit with ".ms", so that a name such as log.retention.hours leads to the suggestion
			// retention.ms.
			typed = long + ".ms"
			unitNote = " Give its value a unit, as in 7d or 12h; a bare number is in milliseconds"
		}
	}
	var names []string
	for _, s := range topic.AllSettings() {
		names = append(names, s.Name)
		if s.Broker == typed {
			typed = s.Name
		}
	}
	if near := closestName(typed, names); near != "" {
		return usageError{fmt.Errorf("unknown setting %q; did you mean %s?%s", name, near, unitNote)}
	}
	return nil // accept the unknown name, because a newer broker may support it
}
