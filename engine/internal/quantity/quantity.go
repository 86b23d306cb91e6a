// Package quantity parses human-readable sizes, durations and times for settings and commands.
package quantity

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// sizeUnits lists the binary and decimal units. Single-letter units are powers of 1024, as in JVM options.
var sizeUnits = []struct {
	name  string
	bytes float64
}{
	{"kib", 1 << 10}, {"mib", 1 << 20}, {"gib", 1 << 30}, {"tib", 1 << 40},
	{"kb", 1e3}, {"mb", 1e6}, {"gb", 1e9}, {"tb", 1e12},
	{"k", 1 << 10}, {"m", 1 << 20}, {"g", 1 << 30}, {"t", 1 << 40}, {"b", 1}, {"", 1},
}

// Size parses a number of bytes: 1048576, 500kB, 64MiB, 1.5GB.
func Size(s string) (int64, error) {
	text := strings.ToLower(strings.ReplaceAll(strings.TrimSpace(s), "_", ""))
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return n, nil
	}
	for _, u := range sizeUnits {
		number, ok := strings.CutSuffix(text, u.name)
		if !ok {
			continue
		}
		n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		// Reject a fractional number of bytes, such as "1.5", because the user probably forgot the unit.
		part := u.bytes == 1 && n != math.Trunc(n)
		if n *= u.bytes; err != nil || part || !(n >= 0 && n < math.MaxInt64) {
			break
		}
		return int64(n), nil
	}
	return 0, fmt.Errorf("invalid size %q; use bytes or a unit, as in 500kB, 64MiB or 1.5GB", s)
}

// FormatSize formats a byte count with a binary unit.
func FormatSize(n int64) string {
	const units = "KMGTP"
	value, unit := float64(n), -1
	for value >= 1024 && unit < len(units)-1 {
		value, unit = value/1024, unit+1
	}
	if unit < 0 {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %ciB", value, units[unit])
}

// durationUnits lists the accepted units. "M" is excluded because it could mean minutes or months.
var durationUnits = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "ms": time.Millisecond,
	"s": time.Second, "sec": time.Second, "second": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hour": time.Hour,
	"d": 24 * time.Hour, "day": 24 * time.Hour, "w": 7 * 24 * time.Hour, "week": 7 * 24 * time.Hour,
}

var durationPart = regexp.MustCompile(`^([0-9][0-9_]*(?:\.[0-9]+)?) ?([A-Za-zµ]+) ?`)

// Duration extends time.ParseDuration with days, weeks and spelled-out units: 500ms, 1h30m, 7d, 1d12h, 2 weeks.
func Duration(s string) (time.Duration, error) {
	if d, err := time.ParseDuration(s); err == nil {
		return d, nil
	}
	total := 0.0
	rest := strings.TrimSpace(s)
	for rest != "" {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil {
			break
		}
		unit := part[2]
		if unit != "M" {
			unit = strings.ToLower(unit)
		}
		long := durationUnits[unit]
		if long == 0 && len(unit) > 2 {
			long = durationUnits[strings.TrimSuffix(unit, "s")]
		}
		n, err := strconv.ParseFloat(strings.ReplaceAll(part[1], "_", ""), 64)
		if total += n * float64(long); long == 0 || err != nil || total >= math.MaxInt64 {
			break
		}
		if rest = rest[len(part[0]):]; rest == "" {
			return time.Duration(total), nil
		}
	}
	return 0, fmt.Errorf("invalid duration %q; use a number with a unit, as in 500ms, 1h30m or 7d", s)
}

// Setting converts a topic setting with a unit, such as retention.ms=7d or segment.bytes=64MiB, to the plain number
// that brokers expect. Other values are returned unchanged.
func Setting(name, value string) string {
	if digits := strings.ReplaceAll(value, "_", ""); digits != "" && strings.Trim(digits, "0123456789") == "" {
		return digits // the number without digit separators: 1_000_000 becomes 1000000
	}
	if n, err := Size(value); err == nil && strings.HasSuffix(name, ".bytes") {
		return strconv.FormatInt(n, 10)
	}
	if d, err := Duration(value); err == nil && strings.HasSuffix(name, ".ms") {
		return strconv.FormatInt(d.Milliseconds(), 10)
	}
	return value
}

// Count formats a count with its noun: 1 record, 2 records.
func Count(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
