package fileimport

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestClockChanges(t *testing.T) {
	for _, c := range []struct{ zone, text, refusal string }{
		{"Europe/Berlin", "2023-10-29 02:30:00", "occurs twice in Europe/Berlin"},
		{"Europe/Berlin", "2023-10-29 02:00", "occurs twice"},
		{"Europe/Berlin", "2023-03-26 02:30", "such as UTC, or Etc/GMT-1 if"},
		{"America/New_York", "2023-03-12 02:00", "Etc/GMT+5"},
		{"America/Sao_Paulo", "2017-10-15 00:00", "does not exist in America/Sao_Paulo"},
		{"America/New_York", "Nov 5, 2023 1:30 AM ET", "occurs twice"},
		{"UTC", "2023-04-02 01:45 Australia/Lord_Howe", "occurs twice"},
		{"Europe/Berlin", "2023-10-29 01:59:59", ""},
		{"Europe/Berlin", "2023-10-29 03:00", ""},
		{"Europe/Berlin", "2023-10-29 02:30 CEST", ""},
		{"Europe/Berlin", "2023-10-29 02:30+01:00", ""},
	} {
		l, err := time.LoadLocation(c.zone)
		require.NoError(t, err)
		row := `{"at":"` + c.text + `"}`
		_, notes, err := readFile(t, row+row, Options{Time: "at", Location: l})
		if c.refusal != "" {
			assert.ErrorContains(t, err, c.refusal, c.text)
			continue
		}
		require.NoError(t, err)
		assert.Empty(t, notes, c.text)
	}
}

func TestRepeatedHour(t *testing.T) {
	for _, c := range []struct{ choice, clocks, want string }{
		{"first", "01:30 01:00", "05:30 05:00"},
		{"second", "01:30 02:00", "06:30 07:00"},
		{"ordered", "00:30 01:00 01:30 01:00 01:30 02:00", "04:30 05:00 05:30 06:00 06:30 07:00"},
		{"ordered", "00:00 01:00 01:00 02:00", "04:00 05:00 06:00 07:00"},
		{"ordered", "00:30 00:30 01:30 01:30 01:00 02:00", "04:30 04:30 05:30 05:30 06:00 07:00"},
		{"ordered", "00:00 00:00 01:00 01:00 01:00 01:00 02:00", ""},
		{"ordered", "02:00 01:30 01:00", ""},
	} {
		opt := Options{Location: newYork(t), RepeatedHour: c.choice}
		got, _, err := readTimes(t, opt, onOneDay("2023-11-05", c.clocks)...)
		if c.want == "" {
			assert.ErrorContains(t, err, "does not tell the two passes", c.clocks)
		} else if assert.NoError(t, err, c.clocks) {
			assert.Equal(t, strings.Join(onOneDay("2023-11-05", c.want), ", "), got)
		}
	}
}

func TestDateWhoseMidnightIsSkipped(t *testing.T) {
	for zone, c := range map[string]struct{ date, want string }{
		"America/Sao_Paulo": {"2017-10-15", "2017-10-15T03:00:00Z"},
		"Africa/Cairo":      {"2023-04-28", "2023-04-27T22:00:00Z"},
	} {
		l, err := time.LoadLocation(zone)
		require.NoError(t, err)
		records, _, err := readFile(t, "at\n"+c.date, Options{Time: "at", Location: l})
		require.NoError(t, err)
		assert.Equal(t, c.want, formatUTC(records[0].Timestamp))
	}
}
