package quantity

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Position is a position in a partition as a user specifies it: earliest, latest, an offset, the last N records or a
// time.
type Position struct {
	Kind   string // the kind of position: "earliest", "latest", "offset", "last" or "time"
	Offset int64  // the offset, or for "last" the number of records before the end
	At     time.Time
}

// positionAliases maps the names that Kafka tools use for a log's start and end to canonical ones.
var positionAliases = map[string]string{
	"earliest": "earliest", "beginning": "earliest", "start": "earliest", "oldest": "earliest",
	"latest": "latest", "end": "latest", "newest": "latest",
}

// ParsePosition parses earliest, latest, an offset, -N (N records before the end), or any format that Time accepts.
func ParsePosition(s string, now time.Time) (Position, error) {
	typed := strings.TrimSpace(s)
	if word := positionAliases[strings.ToLower(typed)]; word != "" {
		return Position{Kind: word}, nil
	}
	if n, err := strconv.ParseInt(strings.ReplaceAll(typed, "_", ""), 10, 64); err == nil && typed[0] == '-' {
		// A negative number counts records back from the log end, so "-0" is the log end itself.
		return Position{Kind: "last", Offset: -max(n, -math.MaxInt64)}, nil
	} else if err == nil {
		return Position{Kind: "offset", Offset: n}, nil
	}
	if at, ok := Time(typed, now); ok {
		if ms := at.UnixMilli(); strings.HasPrefix(typed, "s@") && LooksLikeSeconds(ms) {
			return Position{}, fmt.Errorf("timestamp %q seems to be in seconds, but must be in milliseconds; write s@%d000, or %s if you really mean that date",
				s, ms, at.UTC().Format(time.RFC3339))
		}
		return Position{Kind: "time", At: at}, nil
	}
	if utc := AddUTCZone(typed); utc != "" {
		return Position{}, fmt.Errorf("%q has no time zone; write %s for UTC, or add an offset: %s+01:00", s, utc, strings.TrimSuffix(utc, "Z"))
	}
	return Position{}, fmt.Errorf("%q is neither earliest, latest, an offset, nor a time like 2001-01-31T12:00:00Z or 90m "+
		"(90 minutes ago; the units are ms, s, m, h, d and w)", s)
}

// LooksLikeSeconds reports whether a Unix timestamp that should be in milliseconds was probably given in seconds by mistake.
// Read as milliseconds, such a value falls in early 1970.
func LooksLikeSeconds(ms int64) bool { return ms >= 1e9 && ms < 1e10 }

// TimestampHint detects a Unix timestamp that was given by mistake as an offset. It returns the timestamp in kcat's
// s@MILLISECONDS syntax, for use as a hint, or "" if the value is a plausible offset.
func TimestampHint(offset int64) string {
	switch {
	case offset > 1e11:
		return fmt.Sprintf("s@%d", offset)
	case LooksLikeSeconds(offset):
		return fmt.Sprintf("s@%d000", offset)
	}
	return ""
}
