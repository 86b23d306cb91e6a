package quantity

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSize(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "1048576": 1 << 20, "1MiB": 1 << 20, "1 mb": 1e6, "1.5GB": 15e8, "64k": 65536, "1_000": 1000, "12b": 12, "2g": 2 << 30,
	} {
		got, err := Size(text)
		require.NoError(t, err, text)
		assert.Equal(t, want, got, text)
	}
	for _, bad := range []string{"", "-1", "x", "1x", "MB", "1e30GB", "NaN", "infb", "-1k", "1.5", "0.5b"} {
		_, err := Size(bad)
		assert.Error(t, err, bad)
	}
	assert.Equal(t, []string{"0 B", "1023 B", "1.0 KiB", "1.5 MiB"}, []string{FormatSize(0), FormatSize(1023), FormatSize(1024), FormatSize(3 << 19)})
}

func TestDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"90m": 90 * time.Minute, "7d": 168 * time.Hour, "2w": 336 * time.Hour, "0": 0, "1h30m": 90 * time.Minute,
		"1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "1 day": 24 * time.Hour, "7 Days": 168 * time.Hour, "7D": 168 * time.Hour, "1h 30m": 90 * time.Minute,
		"10S": 10 * time.Second, "2 min": 2 * time.Minute, "90 seconds": 90 * time.Second, "3650d": 3650 * 24 * time.Hour, "10_000ms": 10 * time.Second} {
		got, err := Duration(text)
		require.NoError(t, err, text)
		assert.Equal(t, want, got, text)
	}
	for _, bad := range []string{"", "7", "d", "-1d", "9999999d", "a week", "6M", "1 month", "1d 7", "1y", "d1", "1  ", "1d,2h"} {
		_, err := Duration(bad)
		assert.Error(t, err, bad)
	}
}

func TestTime(t *testing.T) {
	now := time.Date(2001, 2, 3, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"2001-01-31T12:00:00Z": "2001-01-31T12:00:00Z", "2001-01-31 12:00:00+01:00": "2001-01-31T11:00:00Z", "2001-01-31T12:00Z": "2001-01-31T12:00:00Z",
		"2001-01-31 12:00:00 +0100": "2001-01-31T11:00:00Z", "2001-01-31 12:00 UTC": "2001-01-31T12:00:00Z", "2001-01-31t12:00:00.5z": "2001-01-31T12:00:00.5Z",
		"2001-01-31 12:00:00 -05:00": "2001-01-31T17:00:00Z", "s@0": "1970-01-01T00:00:00Z", "1 day": "2001-02-02T12:00:00Z",
		" 2h Ago ": "2001-02-03T10:00:00Z", "now": "2001-02-03T12:00:00Z",
	} {
		got, ok := Time(text, now)
		assert.True(t, ok, text)
		assert.Equal(t, want, got.UTC().Format(time.RFC3339Nano), text)
	}
	for _, bad := range []string{"", "2001-01-31", "2001-01-31 12:00", "31.01.2001", "yesterday", "6M ago", " ago", "-1h", "0"} {
		_, ok := Time(bad, now)
		assert.False(t, ok, bad)
	}
	assert.Equal(t, []string{"2001-01-31T00:00Z", "2001-01-31T12:00Z", "2001-01-31T12:00:05Z", "", ""},
		[]string{AddUTCZone("2001-01-31"), AddUTCZone("2001-01-31 12:00"), AddUTCZone("2001-01-31T12:00:05"),
			AddUTCZone("2001-01-31T12:00Z"), AddUTCZone("31.01.2001")})
}

func TestSetting(t *testing.T) {
	for _, c := range [][3]string{
		{"retention.ms", "7 days", "604800000"}, {"retention.ms", "-1", "-1"}, {"retention.ms", "1_000_000", "1000000"},
		{"flush.messages", "10_000", "10000"}, {"retention.ms", "_", "_"}, {"segment.bytes", "64MiB", "67108864"},
		{"cleanup.policy", "1d", "1d"}, {"retention.ms", "64MiB", "64MiB"},
	} {
		assert.Equal(t, c[2], Setting(c[0], c[1]), "%s=%s", c[0], c[1])
	}
}
