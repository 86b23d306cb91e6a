package quantity

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPlace(t *testing.T) {
	now := time.Date(2001, 2, 3, 12, 0, 0, 0, time.UTC)
	at := func(ms int64) Position { return Position{Kind: "time", At: time.UnixMilli(ms)} }
	for text, want := range map[string]Position{
		"earliest": {Kind: "earliest"}, "Beginning": {Kind: "earliest"}, "start": {Kind: "earliest"}, "oldest": {Kind: "earliest"},
		" latest ": {Kind: "latest"}, "END": {Kind: "latest"}, "newest": {Kind: "latest"},
		"0": {Kind: "offset"}, "+3": {Kind: "offset", Offset: 3}, "1_000": {Kind: "offset", Offset: 1000}, "1700000000": {Kind: "offset", Offset: 1700000000},
		"-3": {Kind: "last", Offset: 3}, "-0": {Kind: "last"}, "-9223372036854775808": {Kind: "last", Offset: math.MaxInt64},
		"s@5": at(5), "s@1700000000000": at(1700000000000), "2001-02-03T12:00Z": at(now.UnixMilli()), "1d": at(now.Add(-24 * time.Hour).UnixMilli()),
	} {
		got, err := ParsePosition(text, now)
		require.NoError(t, err, text)
		got.At, want.At = got.At.UTC(), want.At.UTC()
		assert.Equal(t, want, got, text)
	}
	for text, want := range map[string]string{
		"s@1700000000": "write s@1700000000000, or 1970-01-20T16:13:20Z", "2001-02-03": "no time zone; write 2001-02-03T00:00Z",
		"last": "neither earliest", "": "neither earliest", "-": "neither earliest", "1e3": "neither earliest", "99999999999999999999": "neither earliest",
	} {
		_, err := ParsePosition(text, now)
		assert.ErrorContains(t, err, want, text)
	}
	assert.Equal(t, []string{"", "", "s@1700000000000", "s@1700000000000"}, []string{
		TimestampHint(7), TimestampHint(2e10), TimestampHint(1700000000), TimestampHint(1700000000000),
	})
}
